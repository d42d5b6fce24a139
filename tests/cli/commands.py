"""The command lines whose behavior is recorded, in shell syntax.

A line can start with `NAME=value` to set an environment variable, and end with `<<< text` to answer a prompt. Placeholders:

  {address} {wrong}   the address of a server, and the same with a wrong password
  {port}              the server's port; {local}, {http} and {link} are the local broker's ports and link
  {closed} {free}     a port that refuses connections, and one that a new broker can use
  {here} {data}       the current folder, and the local broker's data folder
  {q}                 a queue of this line's own with the same jobs as the shared queue `mail`
  {waiting} ...       the ID of the job in that state, in {q} if the line uses it and otherwise in `mail`

Each line runs in an empty folder that is also HOME. TCP_PORT and AUTH_TOKENS select the local broker, except for BROKER and MAINTENANCE
lines. `../old.db` is a backup, `../bunqueue.db` a bunqueue database, and `../cert.pem` and `../key.pem` are for TLS.
"""

# Run against the local broker (without an address), BullMQ and bunqueue.
EVERY_SERVER = """
keys {address} --json
keys {address}
keys {address} --queue mail --json
keys {address} --queue missing --json
keys {address} --stray --json
adds {address} --queue mail --json
adds {address} --queue missing --json
jobs {address} --queue mail --json
jobs {address} --queue mail
jobs {address} --queue missing --json
jobs {address} --state failed --json
jobs {address} --queue mail --state waiting --json
jobs {address} --queue mail --state prioritized --json
jobs {address} --queue mail --state delayed --json
jobs {address} --queue mail --state active --json
jobs {address} --queue mail --state completed --json
jobs {address} --queue mail --state waiting-children --json
jobs {address} --queue mail --find 'ada delayed' --json
jobs {address} --queue mail --find nothing --json
jobs {address} --queue mail --limit 1 --json
jobs {address} --queue mail --id {waiting} --json
jobs {address} --queue mail --id {failed} --json
jobs {address} --queue mail --id {completed} --json
jobs {address} --queue mail --id missing --json
release {address} --queue {q} plain --yes --json
release {address} --queue {q} timed --owner {delayed} --drop-kept --json <<< y
release {address} --queue {q} plain --owner other --yes --json
release {address} --queue {q} plain --json <<< n
release {address} --queue mail missing --yes --json
release {address} --queue missing plain --yes --json
retry {address} --queue {q} {failed} --yes --json
retry {address} --queue {q} --all --yes --json
retry {address} --queue {q} {failed} --json <<< n
retry {address} --queue mail {waiting} --yes --json
retry {address} --queue mail missing --yes --json
promote {address} --queue {q} {delayed} --yes --json
promote {address} --queue {q} --all --json <<< yes
promote {address} --queue mail {waiting} --yes --json
promote {address} --queue mail missing --yes --json
remove {address} --queue {q} {waiting} --yes --json
remove {address} --queue {q} {waiting} --json
remove {address} --queue mail missing --yes --json
replay {address} --queue {q} {waiting} --yes --json
replay {address} --queue {q} {completed} --yes --json
replay {address} --queue {q} {completed} --data '{{"to":"bob"}}' --yes --json
replay {address} --queue {q} {completed} --json <<< n
replay {address} --queue mail {completed} --data '{{' --yes --json
replay {address} --queue mail missing --yes --json
rule {address} mail --json
"""

BULLMQ = """
keys {wrong} --json
keys redis://127.0.0.1:{port} --json
keys redis://127.0.0.1:{closed} --json
REDISCLI_AUTH='a token' keys 127.0.0.1:{port} --queue other --json
REDISCLI_AUTH='a token' keys redis://127.0.0.1:{port}/0 --queue other --json
REDISCLI_AUTH=wrong keys {address} --queue other --json
REDISCLI_AUTH=wrong keys 127.0.0.1:{port} --json
keys {address}/1 --json
keys {address}/first --json
keys --json --queue other {address}
keys --queue bull:other --json -- {address}
keys {address} --host 127.0.0.1 --port {port} --queue other --json
keys {address} {address}
keys redis://127.0.0.1:port
release --yes {address} --json plain --queue {q}
release {address} --queue {q} --yes --json -- -dash
retry --all {address} --queue {q} --yes --json
"""

BUNQUEUE = """
keys {wrong} --json
keys bunqueue://127.0.0.1:{port} --queue other --json
AUTH_TOKENS= keys bunqueue://127.0.0.1:{port} --json
AUTH_TOKENS=wrong keys {address} --queue other --json
keys bunqueue://127.0.0.1:{closed} --json
"""

LOCAL = """
keys --queue=other --json
keys --json --json --queue other
keys --queue other --queue other --json
keys --queue other --json --
keys --queue other --stray --stray --json
keys --queue -x --json
keys --queue --unknown --json
keys --queue=--json
keys --queue=a=b --json
keys --queue= --json
keys --queue '' --json
TCP_PORT={closed} keys --json
TCP_PORT={closed} keys --port {port} --queue other --json
TCP_PORT={closed} keys --port={port} --host=127.0.0.1 --queue other --json
HOST=localhost keys --queue other --json
keys --host localhost --queue other --json
AUTH_TOKENS='a token,second' keys --queue other --json
AUTH_TOKENS=wrong keys --json
AUTH_TOKENS= keys --json
keys {address} --queue other --json
keys {link} --queue other --json
keys http://127.0.0.1:{http}/#token=wrong --json
TCP_PORT=many keys
keys --port many
keys --port 65536
keys --port -1
keys --port
keys --host 'not a host'
keys --queue
keys --json=true
keys --stray=yes
keys --unknown
keys --que mail
keys --JSON
keys -q mail
keys -
keys --follow
keys --yes
keys --limit 1
keys --data folder
keys --version
keys -V
keys --help
keys -h
keys --queue mail --help
keys --help=yes
adds --help
jobs -h
release --help
retry --help
promote --help
remove --help
replay --help
rule --help
mcp --help
adds --queue=other --json
adds --queue other
adds --follow --port {closed}
adds --follow=yes
adds --stray
jobs --queue=mail --state=failed --find=stock --limit=5 --json
jobs --queue mail --state failed --state failed --json
jobs --queue mail --find -dash --json
jobs --queue mail --find '' --state failed --json
jobs --queue mail --limit 0 --json
jobs --queue mail --limit +1 --json
jobs --queue mail --limit 1 --limit 1 --json
jobs --id={waiting} --queue=mail --json
jobs --queue mail --id {waiting} --state unknown --limit many --json
jobs --queue mail --id -1 --json
jobs --queue other --id {waiting} --json
jobs --id {waiting}
jobs --state unknown
jobs --state FAILED
jobs --state failed,waiting
jobs --limit many
jobs --limit -1
jobs --limit 1.5
jobs --all
release plain --queue {q} --yes --json
release --yes --yes --json --queue={q} --owner={waiting} plain
release --queue {q} --yes --json -- -dash
release --queue {q} --yes -dash
release --queue {q} plain --yes
release --queue {q} plain <<< Y
release --queue {q} plain <<< ' YES '
release --queue {q} plain <<< yep
release --queue {q} plain
release --queue mail --yes --json -- --help
release --queue mail --yes --json help
release --queue mail --yes --json a=b
release --queue mail --yes --json ''
release --queue mail plain --owner -1 --yes --json
release --queue mail plain -y
release --queue mail plain --yes=true
release --queue mail plain --owner
release --queue mail --all
release --queue mail
release plain
release
retry {failed} --yes --queue={q} --json
retry --queue other --all --yes --json
retry --queue {q} --all --json
retry --queue mail --yes --json -- -1
retry --queue mail
retry --all --yes
retry --queue mail --id {failed}
promote --json --yes --all --all --queue {q}
promote --queue mail
promote {delayed}
remove --queue {q} {failed} --json <<< y
remove --queue {q} {completed} --yes --json
remove --queue {q} {active} --yes --json
remove --queue mail --all --yes
remove --queue mail
replay --data='{{"a":"b=c"}}' --queue {q} --yes --json {completed}
replay --queue {q} {completed} --data -1 --yes --json
replay --queue mail {completed} --data
replay --queue mail
replay {completed}
rule --json
rule mail
rule {q} --same to --json
rule {q} --same 'to, order.id' --within 10m --extend --mark --json
rule --same=to --within=30s --replace --json {q}
rule --all --within 1d --json -- {q}
rule {q} --all --within 1h
rule {q} --same -x --json
rule {q} --all --within 500ms --json
rule {q} --all --extend --json
rule {q} --same '' --json
rule {q} --stop
rule ruled --json
rule ruled --stop --json
rule ruled --json --port {port}
rule {address} {q} --all --json
rule mail --within 10m
rule mail --mark
rule mail --all --within soon
rule mail --all --within -1s
rule mail --all --same to
rule mail --all --stop
rule mail --same
rule --queue mail
rule --all
rule --stop
mcp --allow-changes=yes
mcp --queue mail
mcp --yes
HTTP_PORT={http} health
HTTP_PORT={http} health --unknown extra
HTTP_PORT={http} --no-ui health
HTTP_PORT=many health
"""

# Lines that are new or were deliberately corrected since the last release: (table, reason, lines).
CHANGED = [
    ("mcp", "The recording has the tools. Schemas are portable, and the server starts without its broker.", """
mcp
mcp --allow-changes
mcp --json {address} --port={port}
mcp --port {closed}
"""),
    ("local", "Unused variables are not read, a lone number is a duration in ms, and health checks the broker that is named.", """
TCP_PORT=many keys --port {port}
rule {q} --all --within 600,000 --json
HTTP_PORT={closed} health --ui-port {http}
HTTP_PORT={closed} health
TCP_PORT= HTTP_PORT={closed} health
"""),
    ("broker", "Unused variables are not read.", """
TCP_PORT=many --port 0
RATE_LIMIT_WINDOW_MS=many
"""),
    ("local", "New names for flags; the old names remain as aliases.", """
keys --stuck --json
keys --stuck --stray --json
release --queue {q} plain --drop-deferred --yes --json
rule {q} --all --dry-run --json
"""),
    ("bullmq", "New names for flags; the old names remain as aliases.", """
keys {address} --stuck --json
"""),
    ("local", "Repeated values add up or are rejected. All but the last used to be ignored.", """
jobs --queue mail --state failed --state delayed --json
jobs --queue mail --find delayed --find ada --json
rule {q} --same to --same=order,kind --json
keys --queue mail --queue other --json
jobs --queue mail --limit 1 --limit 2 --json
rule mail --all --within 1s --within 2s
keys --port {closed} --port {port}
"""),
    ("local", "A flag of the same command is not taken as a missing value.", """
keys --queue --json
keys --queue --stray
keys --queue --help
rule mail --same --mark
"""),
    ("local", "Durations can have several units, and ambiguous ones are rejected.", """
rule {q} --all --within 1h30m --json
rule mail --all --within 1,500s
"""),
    ("bullmq", "--host and --port complete or must agree with the address. They used to be ignored.", """
REDISCLI_AUTH='a token' keys 127.0.0.1 --port {port} --queue other --json
keys {address} --port {closed}
keys {address} --host 127.0.0.2
"""),
    ("bullmq", "Unknown options in an address are rejected.", """
keys {address}?unknown=1
"""),
    ("bullmq", "An address with a password is not taken as a key or queue, which messages would repeat.", """
release {address} --queue mail --yes
"""),
    ("broker", "A leading ~/ means the home folder.", """
--data ~/data --no-ui
"""),
    ("maintenance", "Flags can come before the file, so a flag is no longer taken as the file's name.", """
backup --data data copy.db
restore --data=data ../old.db
backup --help
backup -copy.db --data data
"""),
    ("maintenance", "FILE can be a relative path. That used to fail.", """
backup copy.db --data data
backup reset --data data
restore ../old.db --data new
import ../bunqueue.db --data new
"""),
    ("maintenance", "--port selects a running broker. It used to be ignored.", """
backup copy.db --port {local}
backup copy.db --port {closed}
backup copy.db --port {local} --data data
backup copy.db --ui-port {http}
move {address} --host=127.0.0.1 --port {local} --queue other <<< n
"""),
    ("maintenance", "--rename-queue is new.", """
import ../bunqueue.db --data new --rename-queue mail=post --rename-queue=other=rest
import ../bunqueue.db --data new --rename-queue mail
backup copy.db --data data --rename-queue a=b
"""),
    ("maintenance", "A second --queue is rejected. The first used to be ignored.", """
move {address} --data data --queue first --queue second
"""),
    ("local", "rule accepts --yes, because it now asks on a terminal.", """
rule {q} --all --yes --json
"""),
    ("local", "Every command has --help, flags can come before the command, and --remove is the new name of --stop.", """
keys --help --unknown
HTTP_PORT={closed} health --help
--json keys --queue other
--port {port} keys
rule {q} --remove
"""),
    ("broker", "serve and help are new, and short flags and -- follow the usual conventions.", """
serve --port {free} --no-ui
help
help keys
-hV
--
"""),
    ("maintenance", "Flags can come before move, and -- ends the flags.", """
--data data move {address}
move --data data -- {address}
backup --data data -- copy.db
"""),
]
