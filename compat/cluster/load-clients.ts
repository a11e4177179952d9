/** Returns the commands of the producers and readers that load a cluster. Does not start them. */
import { join } from "node:path"
import { nodeRdkafkaAddon } from "../clients/node-rdkafka.js"
import { npmPackages, onPath, repository, Skip } from "../work.js"
import { silenceNoticed } from "./clients/rdkafka-settings.js"
import type { ClientCommand } from "./client-process.js"

export interface LoadTarget {
  readonly bootstrap: string
  readonly topic: string
  readonly partitions: number
  /**
   * If true, a node may still act as leader after it has lost the leadership, because it has not learned of the change.
   */
  readonly hasStaleLeaders: boolean
  /**
   * If true, starts only one producer and one reader. All clients together keep two cores so busy that an
   * acknowledgement takes 100 ms (p99) without any fault.
   */
  readonly isLight: boolean
  readonly hasLibrdkafka: boolean
}

/** Time between two records of a producer to the same partition. */
const tickMs = 10
const kafkajsTickMs = 20

const programs = join(repository, "build/compat/cluster/clients")

/** Gaps are measured with the first producer. Errors: `Skip` if a client is not available on this machine. */
export async function loadClients(target: LoadTarget): Promise<ClientCommand[]> {
  const { bootstrap, topic, partitions } = target
  const node = (name: string, program: string, waitMs: number, cwd = repository): ClientCommand => ({
    ...{ name, cwd, command: process.execPath },
    args: [join(programs, program), name, bootstrap, topic, String(partitions), String(waitMs)],
  })
  const reader = (command: ClientCommand): ClientCommand => ({ ...command, isReader: true })
  const clients = [node("ottla", "ottla-producer.js", tickMs), reader(node("ottla-reader", "ottla-reader.js", 0))]
  if (target.hasLibrdkafka) {
    const folder = await nodeRdkafkaAddon()
    const producer = node("librdkafka", "rdkafka-producer.js", tickMs, folder)
    clients.unshift(producer, reader(node("librdkafka-reader", "rdkafka-reader.js", 0, folder)))
  }
  if (target.isLight) return clients.slice(0, 2)
  clients.push(node("kafkajs", "kafkajs-producer.js", kafkajsTickMs, await npmPackages("npm", ["kafkajs@2.2.4"])))
  // The kcat of Linux distributions does not support leader epochs (KIP-320). If a node has missed a leader change,
  // kcat may still treat it as the leader. It then requests newer records from that node, and exits because they do not
  // exist there.
  return target.hasStaleLeaders ? clients : [...clients, kcatReader(target)]
}

interface KcatRecord {
  readonly partition: number
  readonly offset: number
  readonly payload: string
}

/** Reads all records from the beginning, and new ones as soon as they are committed. */
function kcatReader({ bootstrap, topic, partitions }: LoadTarget): ClientCommand {
  const name = "kcat"
  if (!onPath(name)) throw new Skip("kcat is not on PATH")
  const settings = {
    "socket.timeout.ms": silenceNoticed["socket.timeout.ms"],
    "topic.metadata.refresh.interval.ms": silenceNoticed["topic.metadata.refresh.interval.ms"],
    "reconnect.backoff.max.ms": silenceNoticed["reconnect.backoff.max.ms"],
    "fetch.wait.max.ms": 100,
    "auto.offset.reset": "error",
  }
  const positioned = new Set<number>()
  return {
    ...{ name, command: "kcat", isReader: true },
    args: [
      ...["-C", "-E", "-q", "-u", "-J", "-b", bootstrap, "-t", topic, "-o", "beginning"],
      ...Object.entries(settings).flatMap(([key, value]) => ["-X", `${key}=${value}`]),
    ],
    take(line, recorder) {
      const { partition, offset, payload } = JSON.parse(line) as KcatRecord
      if (partition >= partitions) throw new Error(`kcat read partition ${partition}`)
      if (!positioned.has(partition)) recorder.note(name, { kind: "at", partition, offset: 0 })
      positioned.add(partition)
      recorder.note(name, { kind: "read", partition, offset, payload })
    },
  }
}
