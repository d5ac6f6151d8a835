# PostgreSQL and etcd from Debian's packages, and Patroni from PyPI. Debian 12 has Patroni 3.0.2, which can discard
# acknowledged writes when a frozen primary resumes.
FROM debian:bookworm-slim
# Patroni creates the database cluster, so Debian's package must not.
RUN mkdir /etc/postgresql-common && \
    echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf && \
    apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        ca-certificates curl etcd-server postgresql-15 python3-venv && \
    rm -r /var/lib/apt/lists/*
COPY requirements.txt /opt/patroni/
RUN python3 -m venv /opt/patroni && \
    /opt/patroni/bin/pip install --no-cache-dir --no-deps --requirement /opt/patroni/requirements.txt
ENV PATH=/opt/patroni/bin:/usr/lib/postgresql/15/bin:$PATH \
    LANG=C.UTF-8
USER postgres
WORKDIR /var/lib/postgresql
