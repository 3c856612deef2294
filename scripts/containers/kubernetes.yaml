# Three nodes with TLS, in any namespace. docs/operate/containers.md shows how to create their
# certificates.
apiVersion: v1
kind: Service  # for clients: routes to a ready node
metadata:
  name: quoit
  labels: {app.kubernetes.io/name: quoit}
spec:
  selector: {app.kubernetes.io/name: quoit}
  ports:
    - {name: clients, port: 7400}
---
apiVersion: v1
kind: Service  # headless: gives each pod its DNS name
metadata:
  name: quoit-nodes
  labels: {app.kubernetes.io/name: quoit}
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # no node is ready before it has found another
  selector: {app.kubernetes.io/name: quoit}
  ports:
    - {name: clients, port: 7400}
    - {name: peers, port: 7401}
    - {name: monitors, port: 7402}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quoit
  labels: {app.kubernetes.io/name: quoit}
spec:
  maxUnavailable: 1  # also with more nodes: any two of them may share a key
  selector:
    matchLabels: {app.kubernetes.io/name: quoit}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quoit
  labels: {app.kubernetes.io/name: quoit}
spec:
  replicas: 3
  serviceName: quoit-nodes
  podManagementPolicy: Parallel  # a single pod never becomes ready
  # With Parallel, a rolling update deletes a pod even while another is down, and ignores the
  # disruption budget. So the `rollout` script replaces pods through evictions, which respect it.
  updateStrategy:
    type: OnDelete
    rollingUpdate: null  # removes the default from an existing StatefulSet
  selector:
    matchLabels: {app.kubernetes.io/name: quoit}
  template:
    metadata:
      labels: {app.kubernetes.io/name: quoit}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120  # on shutdown a node flushes recent writes
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: quoit}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: quoit}
      containers:
        - name: quoitd
          image: quoit  # replace with the name and tag that you pushed
          imagePullPolicy: IfNotPresent
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: NODES
              value: quoit-nodes.$(NAMESPACE).svc
          args:
            - --tls=/etc/quoit/tls/$(POD)
            - --listen=0.0.0.0:7400
            - --http-listen=0.0.0.0:7402
            - --advertise=$(POD).$(NODES):7400
            # The first three form the cluster. Later pods, and one that has lost its volume, join.
            - --cluster=quoit-0.$(NODES):7401,quoit-1.$(NODES):7401,quoit-2.$(NODES):7401
            # Without a CPU limit the node would size itself for all CPUs of the machine.
            - --workers=2
          ports:
            - {name: clients, containerPort: 7400}
            - {name: peers, containerPort: 7401}
            - {name: monitors, containerPort: 7402}
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}  # the node sizes its buffers from this limit
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          # A node answers only after replaying its write-ahead log. Allow 30 minutes for that.
          startupProbe:
            httpGet: {scheme: HTTPS, port: monitors, path: /healthz}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          # /healthz does not depend on other nodes, so their failure causes no restarts.
          livenessProbe:
            httpGet: {scheme: HTTPS, port: monitors, path: /healthz}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # DNS may give the other nodes a new pod's old address for 30 s. Until they reach it, no
          # further pod may be stopped. Evictions ignore minReadySeconds, but wait for this delay.
          readinessProbe:
            httpGet: {scheme: HTTPS, port: monitors, path: /readyz}
            initialDelaySeconds: 45
            periodSeconds: 5
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /var/lib/quoit}
            # No subPath: such a mount would not get renewed certificates.
            - {name: tls-0, mountPath: /etc/quoit/tls/quoit-0, readOnly: true}
            - {name: tls-1, mountPath: /etc/quoit/tls/quoit-1, readOnly: true}
            - {name: tls-2, mountPath: /etc/quoit/tls/quoit-2, readOnly: true}
            - {name: tls-3, mountPath: /etc/quoit/tls/quoit-3, readOnly: true}
            - {name: tls-4, mountPath: /etc/quoit/tls/quoit-4, readOnly: true}
      # Each node has its own certificate. The optional ones let the cluster grow without a restart.
      volumes:
        - {name: tls-0, secret: {secretName: quoit-0, defaultMode: 0440}}
        - {name: tls-1, secret: {secretName: quoit-1, defaultMode: 0440}}
        - {name: tls-2, secret: {secretName: quoit-2, defaultMode: 0440}}
        - {name: tls-3, secret: {secretName: quoit-3, defaultMode: 0440, optional: true}}
        - {name: tls-4, secret: {secretName: quoit-4, defaultMode: 0440, optional: true}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
