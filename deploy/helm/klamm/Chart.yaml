apiVersion: v2
name: klamm
description: A managed Kafka service with the Amazon MSK API
type: application
version: 0.4.0
appVersion: "0.4.0"
kubeVersion: ">=1.27.0-0"
