/** Runs the oldest Apache Kafka that a mirror can read, with its ZooKeeper. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { formatProperties } from "../../src/core/config/properties.js"
import { jars, javaOptions } from "../kafka.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { freePort, start, temporaryDirectory } from "../work.js"

export const oldKafkaVersion = "2.1.1"
/** The ZooKeeper of that release cannot resolve addresses with Java 14 and later. */
const artifacts = [`org.apache.kafka:kafka_2.12:${oldKafkaVersion}`, "org.apache.zookeeper:zookeeper:3.5.9"]

export async function startOldKafka(): Promise<{ bootstrap: string; broker: RunningTool; kill(): Promise<void> }> {
  const classPath = join(await jars("old-kafka", artifacts), "*")
  const directory = temporaryDirectory("old-kafka")
  const [port, zookeeperPort] = [await freePort(), await freePort()]
  const file = (name: string, settings: Record<string, string>): string => {
    writeFileSync(join(directory, name), formatProperties(settings))
    return join(directory, name)
  }
  const log = file("log4j.properties", {
    "log4j.rootLogger": "WARN, out",
    "log4j.logger.kafka.server.KafkaServer": "INFO",
    "log4j.appender.out": "org.apache.log4j.ConsoleAppender",
    "log4j.appender.out.layout": "org.apache.log4j.SimpleLayout",
  })
  const java = (mainClass: string, settings: string): RunningTool => {
    const args = [...javaOptions, `-Dlog4j.configuration=file:${log}`, "-cp", classPath, mainClass, settings]
    return new RunningTool(mainClass, start("java", args, { stdio: ["ignore", "pipe", "pipe"] }))
  }
  const zookeeper = java(
    "org.apache.zookeeper.server.ZooKeeperServerMain",
    file("zookeeper.properties", {
      dataDir: join(directory, "zookeeper"),
      clientPort: String(zookeeperPort),
      clientPortAddress: "127.0.0.1",
      "admin.enableServer": "false",
    }),
  )
  const broker = java(
    "kafka.Kafka",
    file("server.properties", {
      "broker.id": "1",
      listeners: `PLAINTEXT://127.0.0.1:${port}`,
      "log.dirs": join(directory, "data"),
      "zookeeper.connect": `127.0.0.1:${zookeeperPort}`,
      "zookeeper.connection.timeout.ms": "30000",
      "zookeeper.session.timeout.ms": "30000",
      "offsets.topic.replication.factor": "1",
      "offsets.topic.num.partitions": "2",
      "group.initial.rebalance.delay.ms": "0",
      "log.cleaner.enable": "false",
    }),
  )
  await broker.until("it has started", () => broker.output.includes("] started"), 60_000)
  const kill = async () => void (await Promise.all([broker.kill(), zookeeper.kill()]))
  return { bootstrap: `127.0.0.1:${port}`, broker, kill }
}
