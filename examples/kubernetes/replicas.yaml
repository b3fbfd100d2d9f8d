# Replicas of the cluster in quorate.yaml. They need no stable name or volume, so they can be scaled and replaced freely.
apiVersion: v1
kind: Service
metadata:
  name: quorate-replicas
spec:
  selector: { app: quorate-replica }
  ports:
    - { name: https, port: 8080 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate-replicas
spec:
  replicas: 2
  selector:
    matchLabels: { app: quorate-replica }
  template:
    metadata:
      # With the members' label, their PodDisruptionBudget would count these pods too.
      labels: { app: quorate-replica }
    spec:
      terminationGracePeriodSeconds: 50
      # With the container's securityContext, this meets the Pod Security Standard "restricted".
      securityContext:
        runAsUser: 1000
        runAsNonRoot: true
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: quorate
          image: quorate
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            # These make glibc return freed memory (docs/operate/capacity.md). Keep them for an image of your own.
            - { name: MALLOC_ARENA_MAX, value: '2' }
            - { name: MALLOC_MMAP_THRESHOLD_, value: '131072' }
          args:
            - start
            - --replica
            - --join=quorate-0.quorate:9001,quorate-1.quorate:9001,quorate-2.quorate:9001
            - --dir=/data
            # The port for clients, and for quorate status.
            - --bind=0.0.0.0:9001
            - --cert=/secret/cluster.crt
            - --key=/secret/cluster.key
            - --ca=/secret/ca.crt
            - --http=0.0.0.0:8080
            - --http-token-file=/secret/tokens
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
          readinessProbe:
            httpGet: { path: /serving, port: https, scheme: HTTPS }
            timeoutSeconds: 5
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - name: data
          emptyDir: { sizeLimit: 10Gi }
        - name: secret
          secret:
            secretName: quorate
            defaultMode: 0440
            # A replica needs neither of the encryption keys.
            items:
              - { key: cluster.crt, path: cluster.crt }
              - { key: cluster.key, path: cluster.key }
              - { key: ca.crt, path: ca.crt }
              - { key: tokens, path: tokens }
