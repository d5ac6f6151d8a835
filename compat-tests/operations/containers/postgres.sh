# What the entrypoint of the image `postgres` does: makes the database at the first start, then becomes the server.
set -euo pipefail
: "${PGDATA:=/var/lib/postgresql/data}" "${POSTGRES_USER:=postgres}" "${POSTGRES_DB:=$POSTGRES_USER}"
as_postgres=(setpriv --reuid postgres --regid postgres --clear-groups)

mkdir -p "$PGDATA" /var/run/postgresql
chown postgres: "$PGDATA" /var/run/postgresql
chmod 700 "$PGDATA"
cd "$PGDATA"
if [[ ! -s PG_VERSION ]]; then
  install -m 600 -o postgres /dev/stdin /run/password <<<"${POSTGRES_PASSWORD:?}"
  "${as_postgres[@]}" initdb -D . -U "$POSTGRES_USER" --auth-local=trust --auth-host=scram-sha-256 \
    --pwfile=/run/password >/dev/null
  echo 'host all all all scram-sha-256' >>pg_hba.conf
  "${as_postgres[@]}" pg_ctl -D . -w -o "-c listen_addresses=" start >/dev/null
  [[ $POSTGRES_DB == postgres ]] || createdb -h /var/run/postgresql -U "$POSTGRES_USER" "$POSTGRES_DB"
  for script in /docker-entrypoint-initdb.d/*.sql; do
    [[ ! -e $script ]] || psql -q -v ON_ERROR_STOP=1 -h /var/run/postgresql -U "$POSTGRES_USER" -f "$script" "$POSTGRES_DB"
  done
  "${as_postgres[@]}" pg_ctl -D . -w stop >/dev/null
fi
exec "${as_postgres[@]}" "$@" -D . -c listen_addresses='*' -c fsync=off
