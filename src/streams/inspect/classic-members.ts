/** Reads the tasks and the endpoint of a member of a classic group, in the formats of this library and of Java's. */
import { MalformedError, Reader } from "../../core/base/reader.js"
import { decoded as consumerData, type MemberBytes } from "../../client/admin/group-details.js"
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from "../../core/protocol/messages/consumer-protocol.js"
import { type Assigned, decoded, type Subscription } from "../runtime/classic-protocol.js"
import { taskName } from "../runtime/group-protocol.js"
import { addressOf } from "../queries/router.js"

export interface MemberTasks {
  /** `host:port` for queries. */
  readonly endpoint: string | null
  readonly activeTasks: readonly string[]
  readonly standbyTasks: readonly string[]
}

export function ottlaMember({ subscription, assignment }: MemberBytes): MemberTasks {
  const { endpoint } = decoded<Subscription>(subscription) ?? {}
  const tasks = decoded<Assigned>(assignment)?.tasks ?? []
  const withRole = (wanted: string) => tasks.filter((task) => task?.role === wanted).map(taskName)
  return {
    endpoint: endpoint ? addressOf(endpoint) : null,
    activeTasks: withRole("active"),
    standbyTasks: withRole("standby"),
  }
}

/** The versions of Java's SubscriptionInfo and AssignmentInfo from Kafka 2.6 to 4.3. */
const javaVersions = { min: 7, max: 11, withNamedTopologies: 10 }
const processIdBytes = 16

/** Undefined: the data is missing or damaged, or has another version. */
function readJava<T>(data: Buffer | null | undefined, read: (reader: Reader, version: number) => T): T | undefined {
  try {
    const reader = new Reader(data ?? Buffer.alloc(0))
    const version = reader.int32()
    // The highest version that the sender knows.
    reader.int32()
    return version >= javaVersions.min && version <= javaVersions.max ? read(reader, version) : undefined
  } catch (error) {
    if (error instanceof MalformedError) return undefined
    throw error
  }
}

function repeated<T>(reader: Reader, read: () => T): T[] {
  const items: T[] = []
  for (let left = reader.int32(); left > 0; left--) items.push(read())
  return items
}

export function javaMember({ subscription, assignment }: MemberBytes): MemberTasks {
  const endpoint = readJava(consumerData(consumerProtocolSubscription, subscription)?.userData, (reader) => {
    reader.view(processIdBytes)
    return reader.view(reader.int32()).toString()
  })
  const tasks = readJava(consumerData(consumerProtocolAssignment, assignment)?.userData, (reader, version) => {
    const task = (): string => {
      const name = `${reader.int32()}_${reader.int32()}`
      if (version >= javaVersions.withNamedTopologies) reader.view(2 * reader.int32())
      return name
    }
    // An active task is listed once for each of its partitions.
    const activeTasks = [...new Set(repeated(reader, task))]
    const standbyTasks = repeated(reader, () => {
      const name = task()
      // Topic and partition.
      repeated(reader, () => reader.view(reader.int16() + 4))
      return name
    })
    return { activeTasks, standbyTasks }
  })
  return { endpoint: endpoint || null, activeTasks: [], standbyTasks: [], ...tasks }
}
