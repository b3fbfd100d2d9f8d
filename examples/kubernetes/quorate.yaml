# Three nodes with an encrypted volume each, and 30 days of backups. README.md shows how to create the secrets that they need.
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  # Gives each pod a stable name. Nodes must find each other before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports:
    - { name: node, port: 9001 }
    - { name: https, port: 8080 }
---
apiVersion: v1
kind: Service
metadata:
  name: quorate-http
spec:
  selector: { app: quorate }
  ports:
    - { name: https, port: 8080 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: quorate }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  replicas: 3
  # No pod is ready before the others run, so they must start together.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update stops a pod even while another one is down, and the cluster loses its majority.
  # README.md shows how to replace the pods safely.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: quorate }
  template:
    metadata:
      labels: { app: quorate }
    spec:
      terminationGracePeriodSeconds: 50
      # With the container's securityContext, this meets the Pod Security Standard "restricted".
      securityContext:
        runAsUser: 1000
        runAsNonRoot: true
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: quorate }
      containers:
        - name: quorate
          image: quorate
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            # These make glibc return freed memory (docs/operate/capacity.md). Keep them for an image of your own.
            - { name: MALLOC_ARENA_MAX, value: '2' }
            - { name: MALLOC_MMAP_THRESHOLD_, value: '131072' }
          envFrom:
            - secretRef: { name: quorate-backup }
          args:
            - start
            - --dir=/data
            - --address=$(POD).quorate:9001
            # A new pod's own name may take 30 s to resolve, or still lead to the previous pod.
            - --bind=0.0.0.0:9001
            - --peers=quorate-0.quorate:9001,quorate-1.quorate:9001,quorate-2.quorate:9001
            - --cert=/secret/cluster.crt
            - --key=/secret/cluster.key
            - --ca=/secret/ca.crt
            - --key-file=/secret/data.key
            - --http=0.0.0.0:8080
            # The Service picks a pod for each connection, but a transaction must continue on the pod where it began.
            - --http-url=https://$(POD).quorate.$(NAMESPACE).svc:8080
            - --http-token-file=/secret/tokens
            - --backup-every=auto
            - --keep=30d
            - --backup-to=$(BACKUP_TO)
            - --backup-key-file=/secret/backup.key
          ports:
            - { name: node, containerPort: 9001 }
            - { name: https, containerPort: 8080 }
          # Kubernetes takes the pod out of its Service while it stops it. The pause lets that reach every client first.
          lifecycle:
            preStop:
              exec: { command: [sleep, '5'] }
          startupProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
          # The disruption budget counts on this probe, so it fails while no other member may be stopped.
          readinessProbe:
            httpGet: { path: /available, port: https, scheme: HTTPS }
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - name: secret
          secret: { secretName: quorate, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
