#!/bin/bash
# Runs once, when the image is built. Creates the user, the directories and the command names of the apache/kafka,
# Confluent, Bitnami, wurstmeister, Debezium, Strimzi and Redpanda images.
set -euo pipefail
here=$(dirname "$0")

# link TARGET PATH...
link() {
  local target=$1 path
  shift
  for path; do
    mkdir -p "$(dirname "$path")"
    ln -s "$target" "$path"
  done
}

# link_command TARGET NAME: Confluent omits the .sh suffix, and the other distributions have it.
link_command() {
  link "$1" {/usr/bin,/opt/kafka/bin,/opt/bitnami/kafka/bin}/"$2"{,.sh}
}

# copy MODE FILE PATH...: for files that users edit or mount over, which must not be links to a shared file.
copy() {
  local mode=$1 file=$2 path
  shift 2
  for path; do
    install -D -m "$mode" "$here/$file" "$path"
  done
}

# COPY keeps the modes of the checkout, which depend on its umask.
chmod -R a+rX "$here"

groupadd --gid 1000 appuser
useradd --uid 1000 --gid 1000 --groups root --create-home --shell /bin/bash appuser

# Copying a cluster is much faster than initdb and the migrations. A container can run with any user ID.
pgqueue-gateway create-template "$here/template"
chown -R root:root "$here/template"
chmod -R a+rX "$here/template"

# Scripts written for Kafka's images use `echo -e`, `[[` and `source` under /bin/sh, which Debian's dash does not support.
# dash also drops variables with a hyphen in their name, such as those for SCRAM-SHA-256.
ln -sf bash /usr/bin/sh

tools=$(pgqueue-kafka-tools --list)
for tool in $tools; do
  [[ $tool == rpk ]] || link_command "$here/tool" "$tool"
done
for script in kafka-server-start kafka-storage zookeeper-server-start zookeeper-shell; do
  link_command "$here/$script" "$script"
done

# Redpanda's and Debezium's images have an entry point, so their commands start with one of its arguments.
link "$here/rpk" /usr/bin/{rpk,redpanda,'redpanda start',cluster,topic}
link "$here/debezium" /usr/bin/{start,create-topic,list-topics,watch-topic}
# Debezium's home directory, and the working directories of Strimzi's and Apache's images.
link /opt/kafka/bin /kafka/bin /home/appuser/bin
link /opt/kafka/config /kafka/config /home/appuser/config
link /opt /home/appuser/opt

copy 775 run {/etc/kafka,/etc/confluent}/docker/run
copy 775 hook {/etc/kafka,/etc/confluent}/docker/{bash-config,configureDefaults,configure,ensure} \
  /opt/bitnami/scripts/kafka/setup.sh
copy 775 launch {/etc/kafka,/etc/confluent}/docker/launch
link "$here/launch" /usr/bin/start-kafka.sh /opt/bitnami/scripts/kafka/run.sh /run.sh
link "$here/entrypoint" /opt/bitnami/scripts/kafka/entrypoint.sh /{,__cacert_,docker-}entrypoint.sh
copy 664 server.properties {/opt/kafka/config,/opt/bitnami/kafka/config,/etc/kafka}/{,kraft/}server.properties \
  /etc/kafka/kafka.properties

# Testcontainers and Compose commands edit the scripts and write files next to them.
mkdir -p /etc/kafka/secrets /mnt/shared/config /opt/bitnami/kafka/config/certs /docker-entrypoint-initdb.d /etc/redpanda
editable=(/etc/kafka /etc/confluent /opt/kafka /opt/bitnami /mnt/shared/config /home/appuser)
chown -R --no-dereference appuser:root "${editable[@]}"
chmod -R g=u,o+rX "${editable[@]}"

# A container can run with any user ID, and a new named volume inherits the mode of its mount point. The gateway keeps
# its data in a private subdirectory.
install -d -o appuser -g root -m 1777 /var/lib/kafka{,/data} /bitnami{,/kafka,/kafka/data} /run/postgresql \
  /data /kafka{,/data,/kafka-logs} /opt/kafka/data /tmp/{kafka,kraft-{broker,combined,controller}}-logs /var/lib/{kraft,redpanda}{,/data}
