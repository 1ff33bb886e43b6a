# An application with a read replica on its loopback interface, in the namespace of the release "tidemark".
# docs/containers.md says how to add the access token shop.
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        # It uses http://127.0.0.1:7410, without TLS or an access token.
        - name: shop
          image: registry.example/shop
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      initContainers:
        - name: tidemark
          restartPolicy: Always  # starts before the application, and stops after it
          image: registry.example/tidemark:VERSION
          command: [tidemark-node, replica]
          args:
            - --from=tidemark-replicas,tidemark
            - --ca=/etc/tidemark/client-ca.pem
            - --token-file=/etc/tidemark/shop.token
            - --prefix=shop/
            - --http-listen=127.0.0.1:7410
            - --monitor-listen=0.0.0.0:7413  # the kubelet cannot reach the pod's loopback interface
          ports:
            - {name: monitor, containerPort: 7413}
          startupProbe:
            httpGet: {path: /readyz, port: monitor}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: monitor}
            timeoutSeconds: 5
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          resources:
            requests: {cpu: 50m, memory: 256Mi}
            limits: {cpu: 1, memory: 256Mi}
          volumeMounts:
            - {name: tidemark, mountPath: /etc/tidemark, readOnly: true}
      volumes:
        - name: tidemark
          projected:
            sources:
              - secret: {name: tidemark-ca, items: [{key: client-ca.pem, path: client-ca.pem}]}
              - secret: {name: tidemark-tokens, items: [{key: shop.token, path: shop.token}]}
