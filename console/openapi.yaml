openapi: 3.1.0
info:
  title: pgqueue-gateway console API
  version: "1"
  license: { name: Apache-2.0, identifier: Apache-2.0 }
  description: |
    The JSON API behind the console. See docs/console.md for authentication, permissions and limits.

    Names are passed as query parameters or in the body, because they can contain any character. Offsets and values
    derived from offsets are decimal strings, because they can exceed 2^53. Times are Unix milliseconds. A request with
    a body needs `Content-Type: application/json`. Lists contain only the items that the user may describe.
servers:
  - url: /console/api/v1
security: [{}, { session: [] }, { basic: [] }, { bearer: [] }]

paths:
  /session:
    get:
      operationId: getSession
      summary: Return the current user and the console's mode. Needs no authentication.
      responses:
        "200": { description: The session., content: { application/json: { schema: { $ref: "#/components/schemas/Session" } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: logIn
      summary: Log in with a user name and password or with an OAuth token, and set the session cookie.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties: { user: { type: string }, password: { type: string }, token: { type: string } }
      responses:
        "200": { description: The session., content: { application/json: { schema: { $ref: "#/components/schemas/Session" } } } }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: logOut
      summary: End the session.
      responses:
        "204": { description: The session has ended. }
        default: { $ref: "#/components/responses/Error" }

  /overview:
    get:
      operationId: getOverview
      summary: Return the cluster's state and the last hour of samples. Succeeds while PostgreSQL is unavailable.
      responses:
        "200": { description: The overview., content: { application/json: { schema: { $ref: "#/components/schemas/Overview" } } } }
        default: { $ref: "#/components/responses/Error" }
  /findings:
    get:
      operationId: listFindings
      summary: Return the findings of `pgqueue-gateway check`, most severe first. The result is cached for 30 seconds.
      responses:
        "200":
          description: The findings.
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Finding" } } } }
        default: { $ref: "#/components/responses/Error" }

  /topics:
    get:
      operationId: listTopics
      summary: List topics by name.
      parameters: &list
        - { $ref: "#/components/parameters/Search" }
        - { $ref: "#/components/parameters/Skip" }
        - { $ref: "#/components/parameters/Limit" }
      responses:
        "200":
          description: One page of topics.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items: { type: array, items: { $ref: "#/components/schemas/TopicSummary" } }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: createTopic
      summary: Create a topic.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [name]
              properties:
                name: { type: string }
                partitions: { type: integer, description: "From 1 to 4,096. The default is `--num-partitions`." }
                configs: { type: object, additionalProperties: { type: string } }
      responses:
        "204": { description: The topic was created. }
        default: { $ref: "#/components/responses/Error" }
  /topic:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    get:
      operationId: getTopic
      summary: Describe a topic.
      responses:
        "200": { description: The topic., content: { application/json: { schema: { $ref: "#/components/schemas/Topic" } } } }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteTopic
      summary: Delete a topic with its records and offsets.
      responses:
        "204": { description: The topic was deleted. }
        default: { $ref: "#/components/responses/Error" }
  /topic/partitions:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    put:
      operationId: addPartitions
      summary: Increase the partition count.
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [count], properties: { count: { type: integer, description: The new total. } } }
      responses:
        "204": { description: The partitions were added. }
        default: { $ref: "#/components/responses/Error" }
  /topic/configs:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    get:
      operationId: listTopicConfigs
      summary: Return the topic's configuration, including defaults.
      responses:
        "200":
          description: The configuration, by name.
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Config" } } } }
        default: { $ref: "#/components/responses/Error" }
    patch:
      operationId: alterTopicConfigs
      summary: Change the named settings atomically. A null value restores the default.
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: { type: [string, "null"] } } } }
      responses:
        "204": { description: The configuration was changed. }
        default: { $ref: "#/components/responses/Error" }

  /records:
    post:
      operationId: produce
      summary: Produce one record.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/NewRecord" } } }
      responses:
        "200": { description: The record is committed., content: { application/json: { schema: { $ref: "#/components/schemas/Produced" } } } }
        default: { $ref: "#/components/responses/Error" }
  /records/query:
    post:
      operationId: queryRecords
      summary: Read or search committed records. Allowed in read-only mode.
      description: |
        One request scans for about a second at most and can return fewer than `limit` records, or none. To continue,
        repeat the request with the response's `cursor` until the cursor is null. To cancel a search, stop sending
        requests. Status 429 means that too many searches are running; retry after a second.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/RecordQuery" } } }
      responses:
        "200": { description: The records., content: { application/json: { schema: { $ref: "#/components/schemas/RecordPage" } } } }
        default: { $ref: "#/components/responses/Error" }
  /records/sql:
    post:
      operationId: recordsAsSql
      summary: Return a SQL statement that selects the records of a query. The gateway does not run it.
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/RecordQuery" } } }
      responses:
        "200":
          description: The statement.
          content: { application/json: { schema: { type: object, required: [sql], properties: { sql: { type: string } } } } }
        default: { $ref: "#/components/responses/Error" }
  /records/resend:
    post:
      operationId: resend
      summary: Produce a copy of a record's key, value and headers, with a new timestamp.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic, partition, offset]
              properties:
                topic: { type: string }
                partition: { type: integer }
                offset: { $ref: "#/components/schemas/Int64" }
                to_topic: { type: string, description: The default is the record's own topic and partition. }
      responses:
        "200": { description: The copy is committed., content: { application/json: { schema: { $ref: "#/components/schemas/Produced" } } } }
        default: { $ref: "#/components/responses/Error" }

  /groups:
    get:
      operationId: listGroups
      summary: List the groups of all gateways by name.
      parameters:
        - { $ref: "#/components/parameters/Search" }
        - { $ref: "#/components/parameters/Skip" }
        - { $ref: "#/components/parameters/Limit" }
        - { name: topic, in: query, description: Only groups with an offset in this topic., schema: { type: string } }
        - { name: stuck, in: query, description: Only groups that have a problem., schema: { type: boolean } }
      responses:
        "200":
          description: One page of groups.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items: { type: array, items: { $ref: "#/components/schemas/GroupSummary" } }
        default: { $ref: "#/components/responses/Error" }
  /group:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    get:
      operationId: getGroup
      summary: Describe a group.
      responses:
        "200": { description: The group., content: { application/json: { schema: { $ref: "#/components/schemas/Group" } } } }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteGroup
      summary: Delete a group without members, with its offsets and queues.
      responses:
        "204": { description: The group was deleted. }
        default: { $ref: "#/components/responses/Error" }
  /group/offsets/preview:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    post:
      operationId: previewOffsetReset
      summary: Calculate an offset reset without changing anything. Allowed in read-only mode.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic, to]
              properties:
                topic: { type: string }
                partition: { type: integer, description: The default is all partitions. }
                to: { enum: [earliest, latest, offset, time, shift] }
                value:
                  $ref: "#/components/schemas/Int64"
                  description: The offset, the time or the signed shift. Results are limited to the partition's range.
      responses:
        "200":
          description: The change for each partition.
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/OffsetChange" } } } }
        default: { $ref: "#/components/responses/Error" }
  /group/offsets:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    put:
      operationId: resetOffsets
      summary: Set offsets, usually those of a preview. Fails with NON_EMPTY_GROUP while the group has members.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic, offsets]
              properties:
                topic: { type: string }
                offsets:
                  type: array
                  items:
                    type: object
                    required: [partition, offset]
                    properties: { partition: { type: integer }, offset: { $ref: "#/components/schemas/Int64" } }
      responses:
        "204": { description: The offsets were stored. }
        default: { $ref: "#/components/responses/Error" }
  /group/configs:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    get:
      operationId: listGroupConfigs
      summary: Return the group's configuration, including defaults. The group need not exist.
      responses:
        "200":
          description: The configuration, by name.
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Config" } } } }
        default: { $ref: "#/components/responses/Error" }
    patch:
      operationId: alterGroupConfigs
      summary: Change the named settings atomically. A null value restores the default.
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, additionalProperties: { type: [string, "null"] } } } }
      responses:
        "204": { description: The configuration was changed. }
        default: { $ref: "#/components/responses/Error" }

  /queues:
    get:
      operationId: listQueues
      summary: List queues by group and topic. `search` matches either name.
      parameters: *list
      responses:
        "200":
          description: One page of queues.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items: { type: array, items: { $ref: "#/components/schemas/Queue" } }
        default: { $ref: "#/components/responses/Error" }
  /queue:
    parameters: &queue
      - { name: group, in: query, required: true, schema: { type: string } }
      - { name: topic, in: query, required: true, schema: { type: string } }
    get:
      operationId: getQueue
      summary: Count the records of one queue.
      responses:
        "200": { description: The queue., content: { application/json: { schema: { $ref: "#/components/schemas/Queue" } } } }
        default: { $ref: "#/components/responses/Error" }
  /queue/paused:
    parameters: *queue
    put:
      operationId: setQueuePaused
      summary: Pause or resume a queue.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [paused]
              properties:
                paused: { type: boolean }
                all_topics: { type: boolean, description: Pause or resume the whole group. }
      responses:
        "204": { description: The queue has the requested state. }
        default: { $ref: "#/components/responses/Error" }
  /queue/jobs:
    parameters: *queue
    get:
      operationId: listJobs
      summary: List a queue's first unfinished jobs in one state, as the SQL function `jobs` does.
      parameters:
        - name: state
          in: query
          description: "`ready` includes blocked jobs."
          schema: { enum: [running, ready, delayed, outbox], default: running }
        - { $ref: "#/components/parameters/Limit" }
      responses:
        "200":
          description: The jobs.
          content:
            application/json:
              schema:
                type: object
                required: [items, contents_hidden]
                properties:
                  items: { type: array, items: { $ref: "#/components/schemas/Job" } }
                  contents_hidden:
                    type: boolean
                    description: Keys, values and errors are null because the user is a database role.
        default: { $ref: "#/components/responses/Error" }
  /queue/dead-records:
    parameters: *queue
    get:
      operationId: listDeadRecords
      summary: List a queue's dead records, newest first.
      parameters: [{ $ref: "#/components/parameters/Skip" }, { $ref: "#/components/parameters/Limit" }]
      responses:
        "200":
          description: One page of dead records.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items: { type: array, items: { $ref: "#/components/schemas/DeadRecord" } }
        default: { $ref: "#/components/responses/Error" }
  /queue/redrive:
    parameters: *queue
    post:
      operationId: redrive
      summary: Return dead records to the queue.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                limit: { type: integer, minimum: 1, description: The default is all dead records. }
                dry_run: { type: boolean, description: Count the records without changing anything. }
      responses:
        "200":
          description: The number of records by outcome.
          content:
            application/json:
              schema:
                type: object
                required: [requeued, republished, unrecoverable]
                properties: { requeued: { type: integer }, republished: { type: integer }, unrecoverable: { type: integer } }
        default: { $ref: "#/components/responses/Error" }
  /jobs/cancel:
    post:
      operationId: cancelJob
      summary: Remove a job that no worker of any group has received.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic, id]
              properties: { topic: { type: string }, id: { $ref: "#/components/schemas/Int64" } }
      responses:
        "204": { description: The job was canceled. The status is 404 if the topic has no such job or it is too late. }
        default: { $ref: "#/components/responses/Error" }
  /jobs/reschedule:
    post:
      operationId: rescheduleJob
      summary: Change the run time of a job that no worker of any group has received.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [topic, id]
              properties:
                topic: { type: string }
                id: { $ref: "#/components/schemas/Int64" }
                run_at: { type: integer, description: Unix milliseconds. The default is now. }
      responses:
        "204": { description: The job was moved. The status is 404 if the topic has no such job or it is too late. }
        default: { $ref: "#/components/responses/Error" }
  /schedules:
    get:
      operationId: listSchedules
      summary: List the schedules that enqueue jobs in a topic, by name.
      parameters:
        - { name: topic, in: query, required: true, schema: { type: string } }
        - { $ref: "#/components/parameters/Skip" }
        - { $ref: "#/components/parameters/Limit" }
      responses:
        "200":
          description: One page of schedules.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items: { type: array, items: { $ref: "#/components/schemas/Schedule" } }
        default: { $ref: "#/components/responses/Error" }

  /connectors:
    get:
      operationId: listConnectors
      summary: List the captures and sinks by name.
      parameters: *list
      responses:
        "200":
          description: One page of connectors.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items: { type: array, items: { $ref: "#/components/schemas/Connector" } }
        default: { $ref: "#/components/responses/Error" }
  /connector:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    delete:
      operationId: removeConnector
      summary: Remove a connector, and keep its table and topic.
      parameters:
        - { name: discard_backlog, in: query, description: Delete a capture's unpublished changes., schema: { type: boolean } }
      responses:
        "200":
          description: "`removed` is false if a capture has yet to publish its backlog."
          content:
            application/json: { schema: { type: object, required: [removed], properties: { removed: { type: boolean } } } }
        default: { $ref: "#/components/responses/Error" }
  /connector/pause:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    post:
      operationId: pauseConnector
      summary: Pause a connector. A capture keeps collecting changes.
      responses:
        "204": { description: The connector is paused. }
        default: { $ref: "#/components/responses/Error" }
  /connector/resume:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    post:
      operationId: resumeConnector
      summary: Resume a connector, and retry its failed changes or records. If it was not paused, dismiss its differences.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                skip_failed: { type: boolean, description: Permanently skip the failed changes or records. }
      responses:
        "204": { description: The connector is not paused. }
        default: { $ref: "#/components/responses/Error" }
  /connector/resync:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    post:
      operationId: resyncConnector
      summary: Start to make a capture's topic or a sink's table agree with the captured table.
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, properties: { dry_run: { type: boolean, description: Only count the differences. } } }
      responses:
        "204": { description: The resync has started. }
        default: { $ref: "#/components/responses/Error" }

  /subjects:
    get:
      operationId: listSubjects
      summary: List the schema registry's subjects by name.
      parameters: *list
      responses:
        "200":
          description: One page of subjects.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items:
                    type: array
                    items:
                      type: object
                      required: [name, format, versions, latest_version]
                      properties:
                        name: { type: string }
                        format: { $ref: "#/components/schemas/SchemaFormat" }
                        versions: { type: integer }
                        latest_version: { type: integer }
        default: { $ref: "#/components/responses/Error" }
  /subject:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    get:
      operationId: getSubject
      summary: Return a subject's compatibility level and version numbers.
      responses:
        "200":
          description: The subject.
          content:
            application/json:
              schema:
                type: object
                required: [name, compatibility, versions]
                properties:
                  name: { type: string }
                  compatibility: { type: string }
                  versions: { type: array, items: { type: integer }, description: In ascending order. }
        default: { $ref: "#/components/responses/Error" }
  /subject/version:
    parameters:
      - { $ref: "#/components/parameters/Name" }
      - { name: version, in: query, required: true, schema: { type: integer } }
    get:
      operationId: getSubjectVersion
      summary: Return one version of a subject.
      responses:
        "200":
          description: The version. Avro and JSON schemas are not indented.
          content:
            application/json:
              schema:
                type: object
                required: [version, id, format, schema, references]
                properties:
                  version: { type: integer }
                  id: { type: integer }
                  format: { $ref: "#/components/schemas/SchemaFormat" }
                  schema: { type: string }
                  references:
                    type: array
                    items:
                      type: object
                      required: [name, subject, version]
                      properties: { name: { type: string }, subject: { type: string }, version: { type: integer } }
        default: { $ref: "#/components/responses/Error" }

  /transactions:
    get:
      operationId: listTransactions
      summary: List open Kafka transactions, oldest first.
      parameters: *list
      responses:
        "200":
          description: One page of transactions.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items: { type: array, items: { $ref: "#/components/schemas/Transaction" } }
        default: { $ref: "#/components/responses/Error" }
  /transactions/abort:
    post:
      operationId: abortTransaction
      summary: Abort a transaction and fence its producer.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [transactional_id, producer_id, producer_epoch]
              properties:
                transactional_id: { type: string }
                producer_id: { $ref: "#/components/schemas/Int64" }
                producer_epoch: { type: integer }
      responses:
        "204": { description: The transaction was aborted. }
        default: { $ref: "#/components/responses/Error" }

  /users:
    get:
      operationId: listUsers
      summary: List the users that have SCRAM credentials, by name.
      parameters: *list
      responses:
        "200":
          description: One page of users.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items:
                    type: array
                    items:
                      type: object
                      required: [name, mechanisms]
                      properties: { name: { type: string }, mechanisms: { type: array, items: { type: string } } }
        default: { $ref: "#/components/responses/Error" }
  /user:
    parameters: [{ $ref: "#/components/parameters/Name" }]
    put:
      operationId: setUser
      summary: Create a user or change its password, for SCRAM-SHA-256 and SCRAM-SHA-512.
      requestBody:
        required: true
        content: { application/json: { schema: { type: object, required: [password], properties: { password: { type: string } } } } }
      responses:
        "204": { description: The credentials were stored. }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: deleteUser
      summary: Delete a user's credentials. Its ACLs remain.
      responses:
        "204": { description: The user was deleted. }
        default: { $ref: "#/components/responses/Error" }
  /acls:
    get:
      operationId: listAcls
      summary: List ACLs. `search` matches the principal or the resource name. Fails with SECURITY_DISABLED without an authorizer.
      parameters: *list
      responses:
        "200":
          description: One page of ACLs.
          content:
            application/json:
              schema:
                type: object
                required: [total, items]
                properties:
                  total: { type: integer }
                  items: { type: array, items: { $ref: "#/components/schemas/Acl" } }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: createAcl
      summary: Create an ACL.
      requestBody: &acl
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Acl" } } }
      responses:
        "204": { description: The ACL exists. }
        default: { $ref: "#/components/responses/Error" }
  /acls/delete:
    post:
      operationId: deleteAcl
      summary: Delete the ACL that has exactly these fields.
      requestBody: *acl
      responses:
        "204": { description: The ACL does not exist anymore. }
        default: { $ref: "#/components/responses/Error" }

components:
  securitySchemes:
    session: { type: apiKey, in: cookie, name: pgqueue_console_PORT, description: PORT is the port in the URL or 0. }
    basic: { type: http, scheme: basic }
    bearer: { type: http, scheme: bearer }
  parameters:
    Name: { name: name, in: query, required: true, schema: { type: string } }
    Search: { name: search, in: query, description: A case-insensitive part of the name., schema: { type: string } }
    Skip: { name: skip, in: query, schema: { type: integer, minimum: 0, default: 0 } }
    Limit: { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 500, default: 50 } }
  responses:
    Error:
      description: |
        400 invalid request, 401 login required, 403 denied or read-only, 404 not found, 409 conflict, 413 too large,
        415 not JSON, 429 too many searches, 503 PostgreSQL is unavailable (retry).
      content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } }
  schemas:
    Error:
      type: object
      required: [code, message]
      properties:
        code:
          type: string
          description: |
            The name of a Kafka error code, or one of UNAUTHENTICATED, READ_ONLY, CROSS_SITE_REQUEST, HOST_NOT_ALLOWED,
            NOT_FOUND, TOO_MANY_SEARCHES and UNAVAILABLE.
        message: { type: string }
    Int64: { type: string, pattern: "^-?[0-9]+$" }
    Session:
      type: object
      required: [user, login_required, accepts_tokens, read_only, acls_enabled, version, node_id, permissions]
      properties:
        user: { type: [string, "null"], description: Null before login and if no login is required. }
        login_required: { type: boolean }
        accepts_tokens: { type: boolean, description: Whether OAuth tokens are accepted. }
        read_only: { type: boolean }
        acls_enabled: { type: boolean }
        version: { type: string }
        node_id: { type: integer }
        permissions:
          type: array
          description: "`describe` allows the overview, users and ACLs. `alter` allows changes to users, ACLs, transactions and connectors."
          items: { enum: [describe, alter] }
    Overview:
      type: object
      required: [not_ready_reason, cluster_id, topics, partitions, groups, gateways, postgres, samples]
      properties:
        not_ready_reason: { type: [string, "null"], description: Why this gateway cannot serve clients. }
        cluster_id: { type: [string, "null"] }
        topics: { type: [integer, "null"] }
        partitions: { type: [integer, "null"] }
        groups: { type: [integer, "null"] }
        gateways:
          type: array
          items:
            type: object
            required: [node_id, address, rack, version, is_self]
            properties:
              node_id: { type: integer }
              address: { type: string }
              rack: { type: [string, "null"] }
              version: { type: [string, "null"], description: Null for a gateway before 0.32. }
              is_self: { type: boolean }
        postgres:
          type: [object, "null"]
          description: Null while PostgreSQL is unavailable.
          required: [version, round_trip_ms, connections, max_connections, table_bytes, oldest_transaction_seconds, pools, replicas]
          properties:
            version: { type: string }
            round_trip_ms: { type: number }
            connections: { type: integer }
            max_connections: { type: integer }
            table_bytes: { type: [number, "null"], description: The size of the gateway's tables and indexes. }
            oldest_transaction_seconds: { type: [number, "null"], description: The age of the oldest snapshot that delays vacuum. }
            pools:
              type: array
              items:
                type: object
                required: [name, in_use, max]
                properties: { name: { type: string }, in_use: { type: integer }, max: { type: integer } }
            replicas:
              type: array
              items:
                type: object
                required: [address, state, lag_seconds]
                properties: { address: { type: string }, state: { type: string }, lag_seconds: { type: [number, "null"] } }
        samples:
          type: array
          description: One sample every five seconds, oldest first. Rates are those of this gateway.
          items:
            type: object
            required: [time, produced_bytes, fetched_bytes, produced_records, lag_records, lag_seconds]
            properties:
              time: { type: number }
              produced_records: { type: number, description: Per second. }
              produced_bytes: { type: number, description: Per second. }
              fetched_bytes: { type: number, description: Per second. }
              lag_records: { type: [number, "null"], description: The sum over all groups. Null if it is unknown. }
              lag_seconds: { type: [number, "null"], description: The maximum over all groups. }
    Finding:
      type: object
      required: [severity, message, remedy]
      properties:
        severity: { enum: [error, warning, info] }
        message: { type: string }
        remedy: { type: [string, "null"] }
    TopicSummary:
      type: object
      required: [name, partitions, records, payload_bytes, retention_seconds, storage_format, compacted, groups]
      properties:
        name: { type: string }
        partitions: { type: integer }
        records: { $ref: "#/components/schemas/Int64", description: "Calculated from offsets, so an estimate for a compacted topic." }
        payload_bytes: { type: number, description: An estimate. }
        retention_seconds: { type: [number, "null"], description: Null if records do not expire by age. }
        storage_format: { enum: [rows, batches] }
        compacted: { type: boolean }
        groups: { type: integer }
    Topic:
      type: object
      required: [summary, id, created_at, partitions, permissions]
      properties:
        summary: { $ref: "#/components/schemas/TopicSummary" }
        id: { type: string }
        created_at: { type: number }
        partitions:
          type: array
          items:
            type: object
            required: [partition, start_offset, stable_offset, end_offset]
            properties:
              partition: { type: integer }
              start_offset: { $ref: "#/components/schemas/Int64" }
              stable_offset: { $ref: "#/components/schemas/Int64", description: Below `end_offset` while a transaction is open. }
              end_offset: { $ref: "#/components/schemas/Int64" }
        permissions:
          type: array
          description: The operations that the user's ACLs allow. Read-only mode is not considered.
          items: { enum: [read, write, alter, delete, describe_configs, alter_configs] }
    Config:
      type: object
      required: [name, value, source, documentation]
      properties:
        name: { type: string }
        value: { type: string }
        source: { enum: [topic, group, broker, default] }
        documentation: { type: string }
    RecordQuery:
      type: object
      required: [topic]
      properties:
        topic: { type: string }
        partition: { type: integer, description: The default is all partitions. }
        start:
          enum: [newest, oldest, offset, time, tail]
          description: |
            `newest` (the default) reads backward from the end; the others read forward. `tail` starts at the end, and
            its cursor is never null.
        value: { $ref: "#/components/schemas/Int64", description: The offset or the time. }
        cursor: { type: string, description: From the previous response to the same query. }
        limit: { type: integer, minimum: 1, maximum: 1000, default: 50 }
        key: { type: string, description: The whole key. }
        header_key: { type: string, description: The name of a header that the record must have. }
        header_value: { type: string, description: The whole value of that header. }
        contains: { type: string, description: A case-sensitive part of the value's bytes. }
        full: { type: boolean, description: "Return whole payloads with `base64`. Otherwise `text` is limited to 2,000 bytes and a record to 100 headers." }
    RecordPage:
      type: object
      required: [records, cursor, scanned, remaining, skipped]
      properties:
        records: { type: array, items: { $ref: "#/components/schemas/Record" } }
        cursor: { type: [string, "null"], description: Null if the query is complete. }
        scanned: { $ref: "#/components/schemas/Int64", description: The number of offsets that this request covered. }
        remaining: { $ref: "#/components/schemas/Int64", description: The number of offsets that the cursor has left. }
        skipped:
          $ref: "#/components/schemas/Int64"
          description: A tail without a filter returns only the newest `limit` records, and skips this many offsets.
    Record:
      type: object
      required: [partition, offset, timestamp, key, value, headers]
      properties:
        partition: { type: integer }
        offset: { $ref: "#/components/schemas/Int64" }
        timestamp: { $ref: "#/components/schemas/Int64", description: Any 64-bit value; -1 if the record has none. }
        key: { $ref: "#/components/schemas/Payload" }
        value: { $ref: "#/components/schemas/Payload" }
        headers:
          type: array
          items:
            type: object
            required: [key, value]
            properties: { key: { type: string }, value: { $ref: "#/components/schemas/Payload" } }
    Payload:
      type: [object, "null"]
      description: Null for a null key, a tombstone or a null header value.
      required: [format, size, text, truncated]
      properties:
        format: { enum: [text, json, avro, protobuf, binary] }
        size: { type: integer, description: In bytes. }
        text:
          type: string
          description: Hexadecimal for `binary`. JSON text for `json`, `avro` and `protobuf`; its numbers can exceed 2^53.
        truncated: { type: boolean }
        base64: { type: string, description: "The exact bytes, if the query has `full`." }
        schema_id: { type: string, description: The ID or GUID of the registered schema. }
        decode_error: { type: string, description: Why a payload with a schema ID is not decoded. }
    Input:
      type: [object, "null"]
      required: [encoding, data]
      properties:
        encoding:
          enum: [text, hex, base64, schema]
          description: "`schema` serializes JSON with the latest version of the subject TOPIC-key or TOPIC-value. It does not apply to headers."
        data: { type: string }
    NewRecord:
      type: object
      required: [topic, key, value]
      properties:
        topic: { type: string }
        partition: { type: integer, description: "The default follows `pgqueue.partitioner`, or is random without a key." }
        key: { $ref: "#/components/schemas/Input" }
        value: { $ref: "#/components/schemas/Input" }
        headers:
          type: array
          items:
            type: object
            required: [key, value]
            properties: { key: { type: string }, value: { $ref: "#/components/schemas/Input" } }
    Produced:
      type: object
      required: [topic, partition, offset]
      properties: { topic: { type: string }, partition: { type: integer }, offset: { $ref: "#/components/schemas/Int64" } }
    GroupSummary:
      type: object
      required: [name, kind, state, members, topics, lag_records, lag_seconds, problems]
      properties:
        name: { type: string }
        kind:
          enum: [classic, consumer, share, sql, pgqueue, sink]
          description: "`classic`, `consumer` and `share` are Kafka's group types. `sql` uses the SQL functions, `pgqueue` is DataHub's workers, and `sink` is a connector."
        state: { type: string, description: "Kafka's group state, such as Stable or Empty. Active or Idle for `sql`, `pgqueue` and `sink`." }
        members: { type: integer }
        topics: { type: array, items: { type: string } }
        lag_records: { $ref: "#/components/schemas/Int64" }
        lag_seconds: { type: [number, "null"], description: The age of the oldest unread record. }
        problems:
          type: array
          description: Why the group is stuck.
          items:
            type: object
            required: [kind, message]
            properties: { kind: { enum: [ahead_of_log, no_progress, skips_batches] }, message: { type: string } }
    Group:
      type: object
      required: [summary, members, offsets, queue_topics, permissions]
      properties:
        summary: { $ref: "#/components/schemas/GroupSummary" }
        members:
          type: array
          items:
            type: object
            required: [id, instance_id, client_id, host, assignment]
            properties:
              id: { type: string }
              instance_id: { type: [string, "null"] }
              client_id: { type: string }
              host: { type: string }
              assignment:
                type: array
                items:
                  type: object
                  required: [topic, partitions]
                  properties: { topic: { type: string }, partitions: { type: array, items: { type: integer } } }
        offsets:
          type: array
          items:
            type: object
            required: [topic, partition, offset, start_offset, end_offset, lag_records, lag_seconds]
            properties:
              topic: { type: string }
              partition: { type: integer }
              offset: { $ref: "#/components/schemas/Int64" }
              start_offset: { $ref: "#/components/schemas/Int64" }
              end_offset: { $ref: "#/components/schemas/Int64" }
              lag_records: { $ref: "#/components/schemas/Int64" }
              lag_seconds: { type: [number, "null"] }
        queue_topics: { type: array, items: { type: string }, description: The topics that the group reads as a queue. }
        permissions: { type: array, items: { enum: [read, delete] }, description: "`read` allows offset resets and redrive." }
    OffsetChange:
      type: object
      required: [partition, current, offset, lag_after]
      properties:
        partition: { type: integer }
        current: { oneOf: [{ $ref: "#/components/schemas/Int64" }, { type: "null" }] }
        offset: { $ref: "#/components/schemas/Int64" }
        lag_after: { $ref: "#/components/schemas/Int64" }
    Queue:
      type: object
      required: [group, topic, ready, in_flight, delayed, dead, outbox, expired, oldest_seconds, paused, can_redrive,
                 permissions]
      properties:
        group: { type: string }
        topic: { type: string }
        ready: { $ref: "#/components/schemas/Int64" }
        in_flight: { $ref: "#/components/schemas/Int64" }
        delayed: { $ref: "#/components/schemas/Int64" }
        dead: { $ref: "#/components/schemas/Int64" }
        outbox: { $ref: "#/components/schemas/Int64" }
        expired: { $ref: "#/components/schemas/Int64" }
        oldest_seconds: { type: number, description: The age of the oldest ready record; 0 if there is none. }
        paused: { enum: [topic, group, null], description: Whether the group is paused for this topic or for all. }
        can_redrive: { type: boolean, description: Whether the user's ACLs allow a redrive. }
        permissions:
          type: array
          description: The user's other permissions. `alter_configs` includes pausing.
          items: { enum: [describe_configs, alter_configs, cancel, reschedule] }
    Job:
      type: object
      required: [id, state, partition, offset, key, value, priority, attempts, run_at, locked_until, last_error]
      properties:
        id: { type: [string, "null"], description: Only a job from `enqueue` or a schedule has an ID. }
        state: { enum: [running, ready, blocked, delayed, outbox] }
        partition: { type: [integer, "null"] }
        offset: { type: [string, "null"], description: Null until the job is in the topic. }
        key: &preview
          type: [string, "null"]
          description: The first 200 bytes as UTF-8, followed by "…" if there are more. Null in a compressed batch.
        value: *preview
        priority: { type: integer }
        attempts: { type: integer }
        run_at: { type: [number, "null"] }
        locked_until: { type: [number, "null"] }
        last_error: { type: [string, "null"], description: The first 2000 characters. }
    Schedule:
      type: object
      required: [name, cron, time_zone, next_run_at, last_run_at, last_error]
      properties:
        name: { type: string }
        cron: { type: string }
        time_zone: { type: string }
        next_run_at: { type: [number, "null"] }
        last_run_at: { type: [number, "null"] }
        last_error: { type: [string, "null"] }
    DeadRecord:
      type: object
      required: [partition, offset, delivery_count, priority, reason, dead_at, dead_letter_topic]
      properties:
        partition: { type: integer }
        offset: { $ref: "#/components/schemas/Int64" }
        delivery_count: { type: integer }
        priority: { type: integer }
        reason: { type: [string, "null"] }
        dead_at: { type: number }
        dead_letter_topic: { type: [string, "null"] }
    Connector:
      type: object
      description: A row of the view `metadata_queue_connectors`; see docs/connectors.md.
      required: [name, kind, table, topic, state, backlog, backlog_seconds, records, held, dead_letters, snapshot_rows,
        snapshot_estimate, error, warning, role, options, resync]
      properties:
        name: { type: string }
        kind: { enum: [capture, sink] }
        table: { type: string }
        topic: { type: string }
        state: { enum: [running, snapshot, resync, paused, failed, removing] }
        backlog: { $ref: "#/components/schemas/Int64" }
        backlog_seconds: { type: [number, "null"] }
        records: { type: integer }
        held: { type: integer }
        dead_letters: { type: integer }
        snapshot_rows: { type: [integer, "null"] }
        snapshot_estimate: { type: [integer, "null"] }
        error: { type: [string, "null"] }
        warning: { type: [string, "null"] }
        role: { type: [string, "null"] }
        options: { type: object, additionalProperties: true }
        resync:
          type: [object, "null"]
          description: The progress or result of the latest resync.
          required: [dry_run, started_at, phase, checked, total, missing, changed, extra, moved, error]
          properties:
            dry_run: { type: boolean }
            started_at: { type: string }
            phase: { enum: [waiting, reading_topic, comparing, deleting, writing, cleaning_up, done, failed] }
            checked: { type: integer }
            total: { type: [integer, "null"] }
            missing: { type: integer }
            changed: { type: integer }
            extra: { type: integer }
            moved: { type: integer }
            error: { type: [string, "null"] }
    SchemaFormat: { enum: [AVRO, PROTOBUF, JSON] }
    Transaction:
      type: object
      required: [transactional_id, producer_id, producer_epoch, started_at, timeout_ms, topics]
      properties:
        transactional_id: { type: string }
        producer_id: { $ref: "#/components/schemas/Int64" }
        producer_epoch: { type: integer }
        started_at: { type: number }
        timeout_ms: { type: integer }
        topics:
          type: array
          items:
            type: object
            required: [topic, partitions]
            properties: { topic: { type: string }, partitions: { type: array, items: { type: integer } } }
    Acl:
      type: object
      required: [principal, host, permission, operation, resource_type, pattern_type, resource_name]
      properties:
        principal: { type: string, examples: ["User:alice"] }
        host: { type: string, examples: ["*"] }
        permission: { enum: [ALLOW, DENY] }
        operation:
          enum: [ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS,
                 IDEMPOTENT_WRITE, CREATE_TOKENS, DESCRIBE_TOKENS, TWO_PHASE_COMMIT]
        resource_type: { enum: [TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN, USER] }
        pattern_type: { enum: [LITERAL, PREFIXED] }
        resource_name: { type: string, description: "`kafka-cluster` for the cluster; `*` matches every name." }
