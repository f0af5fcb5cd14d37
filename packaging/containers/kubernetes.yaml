# Pods whose programs reach a database of the mesh at 127.0.0.1:5432. Add your own container beside this one.
# docs/guides/containers.md says how to make the secret, and how this is tested.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: grapevine
spec:
  replicas: 1
  selector:
    matchLabels: {app: grapevine}
  template:
    metadata:
      labels: {app: grapevine}
    spec:
      containers:
        - name: grapevine
          image: grapevine:0.2.0
          imagePullPolicy: IfNotPresent
          args: [node, --forward, 5432=home.db/pg]
          env:
            - name: MESH_TOKEN
              valueFrom:
                secretKeyRef: {name: grapevine, key: token}
          # A node that is not ready must not be restarted: that does not bring its mesh back.
          livenessProbe:
            exec: {command: [grapevine, status, --timeout, 5s]}
            initialDelaySeconds: 35  # A token's issuer has 30 s to answer.
            timeoutSeconds: 6
          readinessProbe:
            exec: {command: [grapevine, health]}
            timeoutSeconds: 6
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, emptyDir: {}}]
