apiVersion: v2
name: ottla
description: A cluster of Ottla, the Kafka-wire-compatible broker
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: '>=1.25.0-0'
keywords: [kafka, streaming]
