#!/bin/sh
# Starts the node. In the image this is /etc/kafka/docker/run, which scripts for apache/kafka call.
exec node /opt/ottla/dist/ottla.js server container "$@"
