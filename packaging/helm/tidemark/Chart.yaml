apiVersion: v2
name: tidemark
description: A replicated key-value store whose clients read their own writes from any node
version: 0.18.0
appVersion: "0.18.0"
# The image has no shell, so the pods need the native preStop sleep.
kubeVersion: ">=1.30.0-0"
