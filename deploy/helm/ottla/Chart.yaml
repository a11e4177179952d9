apiVersion: v2
name: ottla
description: A commit log with Apache Kafka's protocol
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.27.0-0"
