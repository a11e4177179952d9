/**
 * Fetch: returns record batches to consumers and followers. Its parts are in `../fetch/`.
 *
 * Behaviour: partitions are read in the requested order; a session moves partitions with data to the end. The first one
 *            with records returns at least one whole batch of any size. Batches are never decoded. A request that finds
 *            less than `minBytes` waits until there is enough, something else changes, or `maxWaitMs` is over.
 *            It does not wait if there are more records than fit. A request with a replica id comes from a follower:
 *            it reads up to the end of the leader's file, and reports the follower's position. The next request of a
 *            follower ends the wait of the previous one. Followers do not get records that are only in the object
 *            store (KIP-405).
 * Versions: v7+ sessions (KIP-227), v9+ leader epochs (KIP-320), v11+ reads from followers in the consumer's rack
 *           (KIP-392), v12+ diverging epochs (KIP-595), v13+ topic ids (KIP-516), v15+ broker epochs of followers
 *           (KIP-903), v16+ endpoints of new leaders (KIP-951), v17+ directory ids of followers. The high watermark of
 *           followers (v18) is ignored.
 */
import type { BagEntry } from "../../../core/base/bag.js"
import { type Deferred, defer } from "../../../core/base/deferred.js"
import { Expiring } from "../../../core/env/deadline-queue.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { finalSessionEpoch, initialSessionEpoch } from "../../../core/protocol/session-epochs.js"
import type { Partition } from "../../replication/partition.js"
import { FetchingConnection } from "../fetch/fetching-connection.js"
import { consumerIsolationOf, followerOf, Reading } from "../fetch/reading.js"
import { responseOf } from "../fetch/response.js"
import { type FetchSession, noSessionId } from "../fetch/sessions.js"
import type { Check, FetchRequest, WatchList } from "../fetch/watch-list.js"
import { acceptedForLater, handler, type RequestContext, respondsLater, type Services } from "../services.js"

export const fetchHandler = handler(fetch, (services, request, context) => {
  const { fetchSessions } = services
  const { version, identity } = context
  const connection = FetchingConnection.of(services, context.connection)
  const isFollower = followerOf(request) >= 0
  const isolation = isFollower ? "written" : consumerIsolationOf(request)
  if (request.sessionEpoch === initialSessionEpoch || request.sessionEpoch === finalSessionEpoch) {
    fetchSessions.close(request.sessionId, identity.principal)
    const list = connection.listFor(request, version, isolation)
    new FetchRound(services, request, context, connection, list, undefined).start()
  } else {
    const session = fetchSessions.continue(request, version >= 13, identity.principal, context.beganMs)
    if (typeof session === "number") return { errorCode: session, sessionId: noSessionId, responses: [] }
    session.list.followIsolation(isolation)
    new FetchRound(services, request, context, connection, session.list, session).start()
  }
  return isFollower ? acceptedForLater : respondsLater
})

/** One fetch: it reads, waits if that was not enough, reads again and responds. */
class FetchRound extends Expiring implements Deferred {
  readonly #reading: Reading
  /** Its number among the requests of the list. */
  readonly #number: number
  /** Present while it waits. */
  #waiting: BagEntry<Pick<FetchRound, "wake">> | undefined
  #mayWait: boolean
  /** For a follower: the next request of the session, which starts after this one. */
  #next: Deferred | undefined

  constructor(
    private readonly services: Services,
    private readonly request: FetchRequest,
    private readonly context: RequestContext<typeof fetch>,
    private readonly connection: FetchingConnection,
    private readonly list: WatchList,
    /** Undefined: the request names all partitions. */
    private readonly session: FetchSession | undefined,
  ) {
    super()
    this.#reading = new Reading(services, request, context, list)
    this.#number = list.requests
    this.#mayWait = request.maxWaitMs > 0 && list.size > 0
  }

  start(): void {
    const { session } = this
    if (session !== undefined && this.#reading.replicaId >= 0) {
      const previous = session.lastRound
      session.lastRound = this
      if (previous !== undefined) {
        previous.makeWayFor(this)
        return
      }
    }
    this.#read()
  }

  makeWayFor(next: Deferred): void {
    this.#next = next
    this.wake()
  }

  runDeferred(): void {
    this.#read()
  }

  /** Reads the partitions, and then waits or responds. */
  #read(): void {
    try {
      const reading = this.#reading.readAll()
      if (reading === undefined) this.#waitOrRespond()
      else this.#continueAfter(reading)
    } catch (error) {
      this.#fail(error)
    }
  }

  #continueAfter(reading: Promise<void>): void {
    reading.then(() => this.#waitOrRespond()).catch((error: unknown) => this.#fail(error))
  }

  #waitOrRespond(): void {
    const { services, list, connection } = this
    if (!this.#mayWait || this.#reading.isFinal || this.#hasEnough) {
      this.#respond()
      return
    }
    list.waiting = this
    this.#waiting = connection.waiting.add(this)
    services.deadlines.add(this, this.context.beganMs + this.request.maxWaitMs)
    // Records may have become visible, or the session may have ended, while files were read.
    if (list.hasAdvanced || list.hasEnded || connection.isClosed) this.wake()
  }

  get #hasEnough(): boolean {
    const { availableBytes, maxBytes } = this.#reading
    return availableBytes >= Math.min(this.request.minBytes, maxBytes)
  }

  /** More bytes have become readable during the wait. */
  addBytes(bytes: number): void {
    this.#reading.availableBytes += bytes
    if (this.#hasEnough) this.wake()
  }

  expire(): void {
    this.wake()
  }

  /** Ends the wait, or prevents it. All changes of the current event are in the response. */
  wake(): void {
    this.#mayWait = false
    if (this.#waiting === undefined) return
    this.connection.waiting.remove(this.#waiting)
    this.#waiting = undefined
    this.services.deadlines.remove(this)
    if (this.list.waiting === this) this.list.waiting = undefined
    defer(this)
  }

  #respond(): void {
    const { services, context, list, session } = this
    const reading = this.#reading
    const { checks } = reading
    let hasRecords = false
    for (const check of checks) {
      if (check.read.records === undefined) continue
      hasRecords = true
      this.#countSent(check)
    }
    const response =
      session === undefined
        ? responseOf(services, context, reading, this.#endFull(), checks)
        : responseOf(services, context, reading, session.id, list.concludeChanges(checks))
    if (hasRecords) context.onSent(releaseOf(reading))
    this.#passTurn()
    context.respond(response)
  }

  #countSent({ watched, asked, partition, read, recordBytes }: Check): void {
    const replica = partition as Partition
    if (this.#reading.replicaId < 0) {
      this.services.replicas.consumed(replica, recordBytes)
      return
    }
    const records = read.records!.nextOffset - asked.fetchOffset
    this.services.replicas.replicated(replica, this.#reading.replicaId, recordBytes, records)
    if (this.session === undefined || recordBytes === 0) return
    watched.sentIn = this.#number
    watched.sentOffset = asked.fetchOffset
  }

  /** Gives the list of a request that has named all partitions to a new session or the connection. Returns the id. */
  #endFull(): number {
    const { services, request, context, list } = this
    const { checks, replicaId } = this.#reading
    if (request.sessionEpoch === initialSessionEpoch) {
      // Followers have their own sessions, and only brokers can be followers.
      const follower = services.image().brokers.has(replicaId) ? replicaId : undefined
      const id = services.fetchSessions.begin(list, request, follower, context.identity.principal, context.beganMs)
      if (id !== noSessionId) {
        list.beginSession(checks)
        return id
      }
    }
    // A request can name any number of partitions that do not exist. They are not kept.
    if (checks.every(isLocated)) this.connection.keep(list, request, context.version)
    else list.end()
    return noSessionId
  }

  #passTurn(): void {
    if (this.session?.lastRound === this) this.session.lastRound = undefined
    if (this.#next !== undefined) defer(this.#next)
    this.#next = undefined
  }

  #fail(error: unknown): void {
    this.#reading.release()
    if (this.session === undefined) this.list.end()
    this.#passTurn()
    this.context.fail(error)
  }
}

const isLocated = ({ partition }: Check): boolean => typeof partition !== "number"

const releaseOf = (reading: Reading) => (): void => reading.release()
