"""The recorded command lines that start a broker or maintain its database. commands.py explains the syntax."""

# A broker that starts is stopped with SIGTERM. TCP_PORT and HTTP_PORT are 0 unless the line sets them.
BROKER = """
--help
-h
--version
-V
--port 0 --help --unknown
--version --help
--unknown --help
--help=yes
--version=1
-v
start
''
--no-ui
--port {free} --data data
--port={free} --data=a=b --host=127.0.0.1 --ui-port=0 --ui-host=localhost --read-only
--port {port} --port {free} --data first --data second --no-ui --no-ui
--data -data --no-ui
--data --no-ui
--data keys --no-ui
--ui-port {free} --host localhost --max-connections 10 --max-completed-jobs 5 --dedup-window until-done
--no-ui --ui-port {http} --max-connections=10 --max-completed-jobs=5 --dedup-window=ttl
--tls-cert ../cert.pem --tls-key=../key.pem --no-ui
AUTH_TOKENS=secret --behind-proxy
AUTH_TOKENS=secret BEHIND_PROXY=true HTTP_PORT={free} --read-only
TCP_PORT={free} HOST=127.0.0.1 BUNQUEUE_DATA_PATH=first.db DATA_PATH=second.db --no-ui
TCP_PORT={port} DATA_PATH=second.db --port {free} --no-ui
TCP_PORT={free} HOST= MAX_CONNECTIONS= BEHIND_PROXY= DATA_PATH=unused.db --data data --no-ui
TLS_CERT_FILE=../cert.pem TLS_KEY_FILE=../key.pem MAX_CONNECTIONS=10 MAX_COMPLETED_JOBS=5 TCP_IDLE_TIMEOUT_MS=0 --no-ui
RATE_LIMIT_MAX_REQUESTS=9 RATE_LIMIT_WINDOW_MS=9 WEBHOOK_MAX_RETRIES=1 WEBHOOK_RETRY_DELAY_MS=9 WEBHOOK_STRICT=true RUST_LOG=warn --no-ui
--port {port} --no-ui
--ui-port {http}
--data {data}
DATA_PATH=../cert.pem --no-ui
--host 0.0.0.0 --no-ui
--ui-host 0.0.0.0
--behind-proxy
--tls-cert ../cert.pem
--tls-key ../key.pem
--tls-cert missing.pem --tls-key missing.pem
--port
--port=
--port many
--port -1
--port 65536
--port many --port 0
--ui-port many
--host 'not a host'
--ui-host 'not a host'
--data
--data=
--max-connections 0
--max-connections many
--max-completed-jobs -1
--dedup-window never
--dedup-window TTL
--no-ui=true
--read-only=false
--behind-proxy=true
--read
--json
--yes
--queue mail
--rename-queue a=b
HTTP_PORT=many
HOST='not a host'
BEHIND_PROXY=perhaps
MAX_CONNECTIONS=many
MAX_COMPLETED_JOBS=many
TCP_IDLE_TIMEOUT_MS=many
RATE_LIMIT_MAX_REQUESTS=many
WEBHOOK_MAX_RETRIES=many
WEBHOOK_RETRY_DELAY_MS=many
WEBHOOK_STRICT=perhaps
CORS_ALLOW_ORIGIN='*'
TCP_PORT=many --help
"""

# The folder `data` starts as a copy of the backup. {address} is the bunqueue server.
MAINTENANCE = """
backup {here}/copy.db --data data
--data data backup {here}/copy.db
backup {here}/copy.db --data=missing --data=data
backup {here}/a=b.db --data data
DATA_PATH=data/onceover.db backup {here}/copy.db
BUNQUEUE_DATA_PATH=data/onceover.db DATA_PATH=missing.db backup {here}/copy.db
backup {here}/copy.db --data data --no-ui --read-only --max-connections 5 --dedup-window ttl --port 0 --ui-port 0 --host 127.0.0.1
backup {here}/copy.db --data {data}
backup {here}/copy.db --data missing
backup {here}/../old.db --data data
backup {here}/copy.db second.db --data data
backup {here}/copy.db --data data --yes
backup {here}/copy.db --data data --json
backup {here}/copy.db --data data --port many
backup {here}/copy.db --help
backup {here}/copy.db --version
backup
restore {here}/../old.db --data new
--data=data restore {here}/../old.db
restore missing.db --data data
restore {here}/../cert.pem --data data
restore
reset --data data
--data data reset
reset --data missing
reset extra --data data
reset --data data --yes
reset --help
import {here}/../bunqueue.db --data new
--data=new import {here}/../bunqueue.db
import missing.db --data data
import {here}/../cert.pem --data data
import
move {address} --data data --yes
move --yes --yes --queue=second --data=data {address}
move {address} --data data --queue first <<< y
move {address} --data data <<< n
move {address} --data data
AUTH_TOKENS='a token' move bunqueue://127.0.0.1:{port} --data data --queue -x --yes
move {wrong} --data data --yes
move bunqueue://127.0.0.1:{closed} --data data --yes
move {address} {address} --data data
move {address} --data data --yes=true
move {address} --data data --json
move {address} --data data --no-ui
move {address} --data data --queue
move --help
move -h
move --version
move
"""
