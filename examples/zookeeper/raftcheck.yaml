# ZooKeeper runs on the JVM. Its protocol is Zab, a relative of Raft.
#   apt-get install libzookeeper-java default-jre-headless python3-kazoo
name: ZooKeeper
sizes: [3]
max-value-size: 500000
command: >
  exec java -Xmx256m -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn
  -cp /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar
  org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg
files:
  data/myid: "{{.ID}}"
  zoo.cfg: |
    dataDir=data
    clientPort=2181
    admin.enableServer=false
    maxClientCnxns=0
    tickTime=200
    initLimit=10
    syncLimit=5
    preAllocSize=64
    snapCount=300
    {{range .Servers}}server.{{.ID}}={{.Host}}:2888:3888
    {{end}}
client:
  command: /usr/bin/python3 client.py
  operations: [get, put]
