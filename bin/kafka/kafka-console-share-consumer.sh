#!/bin/sh
# Runs Ottla's version of Kafka's tool kafka-console-share-consumer.sh, with its usual flags.
here=$(dirname "$(readlink -f "$0")")
exec node "$here/../../dist/ottla.js" kafka console-share-consumer "$@"
