# Two gateways for an existing PostgreSQL database. Build docker/Dockerfile, push the image to your registry and set
# `image` below. Put the database URL in the Secret, then run:
#   kubectl apply -f docker/kubernetes.yaml
# Clients in the same namespace use bootstrap.servers=pgqueue-gateway:9092.

apiVersion: v1
kind: Secret
metadata:
  name: pgqueue-gateway
stringData:
  database-url: postgres://user:password@postgres/database
---
# The bootstrap address for clients.
apiVersion: v1
kind: Service
metadata:
  name: pgqueue-gateway
  labels: {app: pgqueue-gateway}
spec:
  selector: {app: pgqueue-gateway}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
---
# A headless Service that gives each gateway the DNS name that it advertises to clients.
apiVersion: v1
kind: Service
metadata:
  name: pgqueue-gateway-nodes
  labels: {app: pgqueue-gateway}
spec:
  clusterIP: None
  # No gateway is ready while PostgreSQL is unavailable. Keep the DNS records so that clients can continue to retry.
  publishNotReadyAddresses: true
  selector: {app: pgqueue-gateway}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
---
# A StatefulSet provides stable host names and node IDs. The gateway needs no volumes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pgqueue-gateway
spec:
  serviceName: pgqueue-gateway-nodes
  replicas: 2
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: pgqueue-gateway}
  template:
    metadata:
      labels: {app: pgqueue-gateway}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9644"
    spec:
      automountServiceAccountToken: false
      # Allow time for a graceful shutdown: up to --drain-ms (5 s) to move clients to other gateways, the same again
      # for requests in progress, and a few seconds for queued writes.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: gateway
          image: pgqueue-gateway
          env:
            - name: PGQUEUE_GATEWAY_DATABASE_URL
              valueFrom:
                secretKeyRef: {name: pgqueue-gateway, key: database-url}
            # The pod-index label (0, 1, ...) requires Kubernetes 1.28 or later.
            - name: PGQUEUE_GATEWAY_NODE_ID
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: PGQUEUE_GATEWAY_ADVERTISE
              value: $(POD_NAME).pgqueue-gateway-nodes.$(POD_NAMESPACE).svc:9092
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: http, containerPort: 9644}
          # Liveness checks only the process. A restart would not help during a PostgreSQL outage, and would interrupt
          # a long schema migration.
          livenessProbe:
            httpGet: {path: /health/live, port: http}
          readinessProbe:
            httpGet: {path: /health/ready, port: http}
            periodSeconds: 5
          resources:
            requests: {cpu: 250m, memory: 256Mi}
            # The gateway derives the defaults of its memory options from this limit (docs/sizing.md).
            limits: {memory: 1Gi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pgqueue-gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: pgqueue-gateway}
