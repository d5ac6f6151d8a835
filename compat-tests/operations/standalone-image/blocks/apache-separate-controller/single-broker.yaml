# A broker with a separate controller cannot tell from its settings that it is the only one.
services:
  kafka:
    environment:
      PGQUEUE_GATEWAY_SINGLE_BROKER: "true"
