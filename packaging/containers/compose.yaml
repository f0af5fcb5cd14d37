# A node that joins a closed mesh, and offers a server of its host. docs/guides/containers.md says how this is tested.
services:
  grapevine:
    image: grapevine:0.2.0
    restart: unless-stopped
    # Behind the NAT of a container network, hole punching fails more often.
    network_mode: host
    environment:
      MESH_TOKEN: ${MESH_TOKEN:-}  # Needed at the first start only.
      MESH_EXPOSE: pg=127.0.0.1:5432
      MESH_ALLOW: pg=home.laptop
    volumes:
      - grapevine:/data  # The node's key and its events.
    read_only: true
    cap_drop: [ALL]
    healthcheck:
      test: [CMD, grapevine, health]
volumes:
  grapevine:
