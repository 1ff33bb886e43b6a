# An application in any namespace, which uses the release "tidemark" in the namespace "tidemark".
# docs/containers.md says how to create the Secret shop-tidemark.
apiVersion: v1
kind: Pod
metadata: {name: shop, labels: {app: shop}}
spec:
  securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: shop
      image: registry.example/shop
      # The Python and JavaScript clients read these variables.
      env:
        - {name: TIDEMARK_URL, value: "https://tidemark-all.tidemark.svc:7410"}
        - {name: TIDEMARK_ROUTE, value: nearest}
        - {name: TIDEMARK_CA, value: /etc/tidemark/client-ca.pem}
        - {name: TIDEMARK_TOKEN_FILE, value: /etc/tidemark/shop.token}
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts:
        - {name: tidemark, mountPath: /etc/tidemark, readOnly: true}
  volumes:
    - name: tidemark
      secret: {secretName: shop-tidemark}
