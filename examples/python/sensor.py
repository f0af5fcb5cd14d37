"""A sensor that publishes the machine's load, whether or not it can reach anybody.

    python sensor.py TICKET DATA_DIR SECONDS
    grapevine sub 'sensors/**' --from start

Each reading is on its own disk when it is printed. Subscribers and keepers fetch what they lack when it is back.
"""

import json
import os
import sys
import time

import grapevine

seed, data_dir, seconds = sys.argv[1], sys.argv[2], float(sys.argv[3])
with grapevine.blocking.Node(mesh="mesh1", type="sensor", seeds=[seed], data_dir=data_dir, retention_age="30d") as node:
    while True:
        reading = json.dumps({"time": time.time(), "load": os.getloadavg()[0]})
        node.publish("sensors/load", reading.encode())
        print(reading, flush=True)
        time.sleep(seconds)
