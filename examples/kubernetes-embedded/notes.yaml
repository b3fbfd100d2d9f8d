# Three instances of an application that calls openDatabase, each of which is a member with an encrypted volume, and 30 days of
# backups. README.md shows how to create the secrets that they need.
apiVersion: v1
kind: Service
metadata:
  name: notes
spec:
  # Gives each pod a stable name. Members must find each other before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: notes }
  ports:
    - { name: node, port: 9001 }
    - { name: monitoring, port: 8080 }
---
apiVersion: v1
kind: Service
metadata:
  name: notes-http
spec:
  selector: { app: notes }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: notes
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: notes }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: notes
spec:
  serviceName: notes
  replicas: 3
  # No pod is ready before the others run, so they must start together.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update stops a pod even while another one is down, and the cluster loses its majority.
  # README.md shows how to replace the pods safely.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: notes }
  template:
    metadata:
      labels: { app: notes }
    spec:
      # The pause of preStop, and 45 s for the shutdown (docs/operate/shutdown.md).
      terminationGracePeriodSeconds: 50
      # With the container's securityContext, this meets the Pod Security Standard "restricted".
      securityContext:
        runAsUser: 1000
        runAsNonRoot: true
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      # A host with two members would take the majority with it. To try this on a single host, remove the affinity.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: notes }
      containers:
        - name: notes
          image: notes:1
          # Without npm or a shell around it, SIGTERM reaches the application.
          command: [node, service.mjs]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          # The node needs 350 MB, and takes a quarter of the limit for pages (docs/operate/capacity.md).
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: HOST, value: 0.0.0.0 }
            - { name: PORT, value: '3000' }
            - { name: QUORATE_DIR, value: /data }
            - { name: QUORATE_ADDRESS, value: '$(POD).notes:9001' }
            # A new pod's own name may take 30 s to resolve, or still lead to the previous pod.
            - { name: QUORATE_BIND, value: '0.0.0.0:9001' }
            - { name: QUORATE_PEERS, value: 'notes-0.notes:9001,notes-1.notes:9001,notes-2.notes:9001' }
            - { name: QUORATE_CERT, value: /secret/cluster.crt }
            - { name: QUORATE_KEY, value: /secret/cluster.key }
            - { name: QUORATE_CA, value: /secret/ca.crt }
            - { name: QUORATE_KEY_FILE, value: /secret/data.key }
            - { name: QUORATE_HTTP, value: '0.0.0.0:8080' }
            - { name: QUORATE_HTTP_TOKEN_FILE, value: /secret/admin.token }
            - { name: QUORATE_BACKUP_EVERY, value: auto }
            - { name: QUORATE_KEEP, value: 30d }
            - { name: QUORATE_BACKUP_KEY_FILE, value: /secret/backup.key }
            - { name: QUORATE_LOG_LEVEL, value: info }
            # These make glibc return freed memory.
            - { name: MALLOC_ARENA_MAX, value: '2' }
            - { name: MALLOC_MMAP_THRESHOLD_, value: '131072' }
          envFrom:
            - secretRef: { name: notes-backup }
          ports:
            - { name: http, containerPort: 3000 }
            - { name: node, containerPort: 9001 }
            - { name: monitoring, containerPort: 8080 }
          # Kubernetes takes the pod out of its Service while it stops it. The pause lets that reach every client first.
          lifecycle:
            preStop:
              exec: { command: [sleep, '5'] }
          # The application does not listen while it waits for a majority or a migration, and a restart would not help it.
          # So these two probes ask the node's port.
          startupProbe:
            httpGet: { path: /healthz, port: monitoring, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /healthz, port: monitoring, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
          # healthChecks answers this one. The disruption budget counts on it, so it fails while no other member may be stopped.
          readinessProbe:
            httpGet: { path: /available, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - name: secret
          secret: { secretName: notes, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
