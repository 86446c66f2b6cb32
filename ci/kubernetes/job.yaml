# An Indexed Job: eight pods, each with an eighth of 8000 seeds. The image holds Go, your
# module in /src and the modules that it needs. Merge the results when all pods are done:
#
#	go tool raftcheck report /out
apiVersion: batch/v1
kind: Job
metadata:
  name: raftcheck
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  backoffLimitPerIndex: 1
  podFailurePolicy:
    rules:
      # A scenario failed. The same seeds would fail again, so do not retry.
      - action: FailIndex
        onExitCodes:
          containerName: raftcheck
          operator: In
          values: [1]
      # The node was drained, for example. That does not count as a try.
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
      # Everything else, such as code 2 or a pod out of memory, is tried once more.
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: raftcheck
          image: registry.example.com/your/raft:latest
          workingDir: /src
          command: [sh, -c]
          args:
            - |
              exec go tool raftcheck ci -seeds=8000 -shard=$((JOB_COMPLETION_INDEX + 1))/8 -o "/out/$JOB_COMPLETION_INDEX" ./...
          resources:
            requests: {cpu: "2", memory: 2Gi}
            limits: {memory: 4Gi}
          volumeMounts:
            - name: out
              mountPath: /out
      volumes:
        - name: out
          persistentVolumeClaim:
            claimName: raftcheck
