/**
 * Decides which replicas of a broker may lead when it registers again.
 *
 * A replica may lead as an eligible leader only if it still has every record that it acknowledged (KIP-966). It may
 * lack some after a crash under a weaker flush policy than `flush`, or if its disk was replaced, its disk returned to
 * an earlier state, its folder is missing, or its log is damaged. The broker reports the state of its directories. If
 * it does not, a clean stop, the list of its directories and the settings decide.
 */
import { topicPartitionName, type Uuid } from "../../../core/base/ids.js"
import type { BrokerRegistration } from "../../metadata/image.js"
import type { RequestOf } from "../../../core/protocol/message.js"
import type { brokerRegistration } from "../../../core/protocol/messages/broker-registration.js"
import { type ControllerView, isReservedDirectory } from "./controller-view.js"
import { replicaDirectory } from "./partition-change.js"
import type { Place } from "./partition-index.js"

type RegistrationRequest = RequestOf<typeof brokerRegistration>
type DirectoryReport = NonNullable<RegistrationRequest["directories"]>[number]

/**
 * `eligible`: it has every record that it acknowledged. `unclean`: it may lack some, and leads only as the last known
 * leader. `empty`: it certainly lacks records, and leads only if an administrator requests it.
 *
 * An `empty` replica is not even used for an unclean election, because its followers would truncate their logs.
 */
export type Standing = "eligible" | "unclean" | "empty"

/** Largest number of partitions in a warning. */
const namedMax = 5

export class ReturningReplicas {
  readonly #isClean: boolean
  readonly #reports = new Map<Uuid, DirectoryReport>()
  readonly #old = new Set<DirectoryReport>()
  readonly #lost: ReadonlySet<string>
  readonly #damaged: ReadonlySet<string>
  readonly #returned: string[] = []
  readonly #gone: string[] = []

  constructor(
    private readonly view: ControllerView,
    private readonly request: RegistrationRequest,
    private readonly existing: BrokerRegistration | undefined,
  ) {
    const { previousBrokerEpoch } = request
    const directories = request.directories ?? []
    this.#isClean = existing !== undefined && existing.brokerEpoch === previousBrokerEpoch
    for (const report of directories) {
      this.#reports.set(report.directoryId, report)
      if (!this.#isClean && isEarlierState(report, request, existing)) this.#old.add(report)
    }
    this.#lost = namesOf(directories.flatMap(({ lost }) => lost))
    this.#damaged = namesOf(directories.flatMap(({ damaged }) => damaged))
  }

  standing(place: Place): Standing {
    const { view, request } = this
    const partition = view.partition(place)
    const directory = replicaDirectory(partition, request.brokerId)
    const isAssigned = directory !== undefined && !isReservedDirectory(directory)
    if (isAssigned && !request.logDirs.includes(directory)) return "unclean"
    // Its directory was not reported, so it is safe only if no directory is missing.
    if (directory !== undefined && !isAssigned && this.#lacksDirectory) return "unclean"
    const reports = isAssigned ? [this.#reports.get(directory)] : [...this.#reports.values()]
    const name = topicPartitionName(place.topic, place.partition)
    if (this.#lost.has(name) || reports.some((report) => report?.lostMore)) {
      this.#gone.push(name)
      return "empty"
    }
    if (reports.some((report) => report !== undefined && this.#old.has(report))) {
      this.#returned.push(name)
      // Other replicas may have more records than this copy. Without others, no more records exist.
      return partition.replicas.length > 1 ? "empty" : "unclean"
    }
    // If no replica has all records, the readable part of this one is still served.
    const isKeptByOthers = () => [...partition.isr, ...partition.elr].some((id) => id !== request.brokerId)
    if (this.#damaged.has(name) && isKeptByOthers()) return "unclean"
    const isSynced = () => reports.every((report) => report === undefined || wasSynced(report, place.topicId))
    return this.#isClean || (view.settings(place.topic).survivesCrash && isSynced()) ? "eligible" : "unclean"
  }

  get #lacksDirectory(): boolean {
    const { existing, request } = this
    return existing === undefined || existing.logDirs.some((directory) => !request.logDirs.includes(directory))
  }

  /** Messages for operators: what `standing` found that no crash explains. */
  warnings(): string[] {
    const { brokerId } = this.request
    const warn = (names: readonly string[], why: string) =>
      names.length === 0
        ? []
        : [
            `${why}, so broker ${brokerId} may not lead ${listed(names)}. It fetches the records again from the other replicas: start their brokers. For a partition that no other broker can lead, \`ottla cluster recover\` chooses the replica with the most records`,
          ]
    return [
      ...warn(this.#returned, "a log directory has returned to an earlier state (a restored copy?)"),
      ...warn(this.#gone, "the journal, folders of partitions or committed records are missing in a log directory"),
    ]
  }
}

const namesOf = (topics: DirectoryReport["lost"]): ReadonlySet<string> =>
  new Set(
    topics.flatMap(({ topic, partitions }) => partitions.map((partition) => topicPartitionName(topic, partition))),
  )

const listed = (names: readonly string[]): string =>
  names.slice(0, namedMax).join(", ") + (names.length > namedMax ? ` and ${names.length - namedMax} more` : "")

/**
 * Whether a directory is older than the broker's last process. That process was recorded in it before it registered, so
 * a directory without the record is an earlier copy. The exception is metadata that is older itself: then the directory
 * knows a later process.
 */
function isEarlierState(
  { directoryId, incarnationIds, brokerEpoch }: DirectoryReport,
  { previousBrokerEpoch }: RegistrationRequest,
  existing: BrokerRegistration | undefined,
): boolean {
  if (existing === undefined) return false
  // The mark of a clean stop is removed at the next start, before the broker registers.
  if (previousBrokerEpoch >= 0 && previousBrokerEpoch < existing.brokerEpoch) return true
  if (incarnationIds === null || !existing.recordedIn.includes(directoryId)) return false
  return !incarnationIds.includes(existing.incarnationId) && brokerEpoch < existing.brokerEpoch
}

const wasSynced = ({ isSynced, otherTopicIds }: DirectoryReport, topicId: Uuid): boolean =>
  isSynced < 0 || (isSynced === 1) !== otherTopicIds.includes(topicId)
