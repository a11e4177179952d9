# Adds the settings that differ between the pods, and starts the node. The user's listeners follow those of the chart.
set -eu
export KAFKA_NODE_ID="${POD_NAME##*-}" KAFKA_PROCESS_ROLES=broker
export KAFKA_LISTENERS="CLIENT://:9092,BROKER://:9094${KAFKA_LISTENERS:+,$KAFKA_LISTENERS}"
host="$POD_NAME.$NODES_DOMAIN"
export KAFKA_ADVERTISED_LISTENERS="CLIENT://$host:9092,BROKER://$host:9094${KAFKA_ADVERTISED_LISTENERS:+,$KAFKA_ADVERTISED_LISTENERS}"
if [ "$KAFKA_NODE_ID" -lt "$CONTROLLERS" ]; then
  KAFKA_PROCESS_ROLES=broker,controller
  KAFKA_LISTENERS="$KAFKA_LISTENERS,CONTROLLER://:9093"
  KAFKA_ADVERTISED_LISTENERS="$KAFKA_ADVERTISED_LISTENERS,CONTROLLER://$host:9093"
fi
if [ -s /tmp/rack ]; then export KAFKA_BROKER_RACK="$(cat /tmp/rack)"; fi
exec /etc/kafka/docker/run "$@"
