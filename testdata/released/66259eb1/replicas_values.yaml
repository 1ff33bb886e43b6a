# Only read replicas, which follow a cluster elsewhere.
secretPrefix: own-secrets
checkSecrets: false
voters: {count: 0}
replicas: {count: 2, from: [own.first.example, "own.second.example:7500"]}
