# Two HTTP gateways with HTTPS, in the namespace of kubernetes.yaml. Callers log in by password, so
# a gateway has no credentials for the cluster. docs/operate/containers.md creates the two Secrets.
apiVersion: v1
kind: Service
metadata:
  name: quoit-gateway
  labels: {app.kubernetes.io/name: quoit-gateway}
spec:
  selector: {app.kubernetes.io/name: quoit-gateway}
  ports:
    - {name: https, port: 7480}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quoit-gateway
  labels: {app.kubernetes.io/name: quoit-gateway}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: quoit-gateway}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quoit-gateway
  labels: {app.kubernetes.io/name: quoit-gateway}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: quoit-gateway}
  template:
    metadata:
      labels: {app.kubernetes.io/name: quoit-gateway}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 45  # preStop, then 30 s for requests to finish
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: gateway
          image: quoit  # replace with the name and tag that you pushed
          imagePullPolicy: IfNotPresent
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          command: [quoit, gateway]
          args:
            - --endpoints=quoit.$(NAMESPACE).svc:7400
            - --tls=/etc/quoit/cluster
            - --listen=0.0.0.0:7480
            - --https=/etc/quoit/https
            - --allow-host=quoit-gateway.$(NAMESPACE).svc
            - --threads=2
          ports:
            - {name: https, containerPort: 7480}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          lifecycle:
            preStop:  # the service may route to a terminating pod for a few seconds
              exec: {command: [sleep, "5"]}
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /healthz}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - {name: cluster, mountPath: /etc/quoit/cluster, readOnly: true}
            - {name: https, mountPath: /etc/quoit/https, readOnly: true}
            - {name: tmp, mountPath: /var/tmp}
      volumes:
        - {name: cluster, secret: {secretName: quoit-ca, defaultMode: 0440}}
        - {name: https, secret: {secretName: quoit-gateway, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}  # large SQL sorts spill to disk
