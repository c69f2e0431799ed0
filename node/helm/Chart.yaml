apiVersion: v2
name: minidlt
description: One organisation's node of a minidlt network, and its archive
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">= 1.29.0-0"
