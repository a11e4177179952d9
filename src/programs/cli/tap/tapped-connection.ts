/**
 * Passes data between one client and its broker, and reports each request with its response.
 *
 * All messages are passed on in order, also those that cannot be decoded. Only two kinds of responses are changed. In
 * responses with addresses of brokers, the addresses are replaced by those of the tap. In ApiVersions responses,
 * versions that Ottla does not know are removed if their responses could contain addresses in new fields.
 * Invariant: one side is not read while more than `queuedBytesMax` bytes wait to be sent to the other side.
 */
import { MalformedError, Reader } from "../../../core/base/reader.js"
import type { Connection, Env, Payload, Receiver } from "../../../core/env/env.js"
import type { PeerAddress } from "../../../core/net/peer.js"
import { apiName, declaredApi } from "../../../core/protocol/api-names.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { Api, ResponseOf } from "../../../core/protocol/message.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { requestHeader } from "../../../core/protocol/messages/headers.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { saslHandshake } from "../../../core/protocol/messages/sasl-handshake.js"
import { decodeResponseHeader, encodeResponse } from "../../../core/protocol/request-header.js"
import { includesVersion } from "../../../core/protocol/versions.js"
import { addressText } from "./broker-ports.js"
import type { Exchange } from "./exchange.js"
import { Facts, type TopicNames } from "./facts.js"
import { FrameCutter } from "./frame-cutter.js"
import { brokersNamedIn, type NamedBroker, withholdUnknownVersions } from "./named-brokers.js"
import { messageData } from "./message-data.js"
import { recordsFrom, recordsData } from "./record-data.js"

/** Maximum number of bytes that wait to be sent to one side. Above it, the other side is not read. */
export const queuedBytesMax = 8 << 20
/**
 * Maximum number of requests without a response. Above it, the client is not read. This costs no throughput, because
 * the broker answers the requests of a connection one after the other.
 */
export const openRequestsMax = 1000

/** Data and functions that all connections of a tap share. */
export interface Tap {
  readonly env: Env
  readonly topicNames: TopicNames
  readonly withMessages: boolean
  readonly withRecords: boolean
  /** Receive buffer that each read may overwrite. */
  readonly receiveBuffer: Buffer
  localOf(broker: PeerAddress): Promise<PeerAddress | undefined>
  onExchange(exchange: Exchange): void
  say(line: string): void
}

/** A request without a response so far. */
interface OpenRequest {
  readonly exchange: Exchange
  readonly facts: Facts
  readonly startMs: number
  /** Undefined: the API is not declared in this version of Ottla. */
  readonly api: Api | undefined
}

const clientIdAt = 12
const unknownVersion = "ottla does not know this version"

export class TappedConnection {
  readonly #open: OpenRequest[] = []
  readonly #answers: Buffer[] = []
  readonly #clientName: string
  readonly #brokerName: string
  #isPassing = false
  #hasEnded = false
  #isUnread = false
  /**
   * After SaslHandshake version 0, the client sends tokens without a request header until it sends its next request.
   */
  #mayBeToken = false

  constructor(
    private readonly tap: Tap,
    private readonly client: Connection,
    private readonly broker: Connection,
    brokerAddress: PeerAddress,
    /** Called once, when the connection has ended. */
    private readonly ended: () => void,
  ) {
    this.#clientName = addressText({ host: client.remoteAddress, port: client.remotePort })
    this.#brokerName = addressText(brokerAddress)
    const requests = new FrameCutter({
      frame: (frame) => this.#passRequest(frame),
      unframed: (bytes) => this.#passUnread(bytes, broker),
    })
    const answers = new FrameCutter({
      frame: (frame) => {
        this.#answers.push(frame)
        if (!this.#isPassing) void this.#passAnswers()
      },
      unframed: (bytes) => this.#passUnread(bytes, client),
    })
    client.receive(this.#receiver(requests, () => broker.end()))
    broker.receive(
      this.#receiver(answers, () => {
        this.#hasEnded = true
        if (!this.#isPassing) this.#end()
      }),
    )
  }

  destroy(): void {
    this.client.destroy()
    this.broker.destroy()
  }

  #receiver(cutter: FrameCutter, ended: () => void): Receiver {
    const { receiveBuffer } = this.tap
    return {
      buffer: () => receiveBuffer,
      received: (count) => {
        cutter.push(Buffer.from(receiveBuffer.subarray(0, count)))
        this.#regulate()
      },
      ended,
      closed: ended,
    }
  }

  readonly #regulate = (): void => {
    const hold = (side: Connection, isFull: boolean) => (isFull ? side.pause() : side.resume())
    hold(this.client, this.broker.queuedBytes > queuedBytesMax || this.#open.length >= openRequestsMax)
    hold(this.broker, this.client.queuedBytes > queuedBytesMax || this.#isPassing)
  }

  #passUnread(bytes: Buffer, to: Connection): void {
    if (to === this.broker && this.#open.length === 0 && !this.#isUnread) {
      this.#isUnread = true
      this.tap.say(
        `${this.#clientName} does not use Kafka's protocol without TLS: it is passed on unread, and reaches the other brokers without the tap`,
      )
    }
    to.send([bytes], this.#regulate)
  }

  #passRequest(frame: Buffer): void {
    const request = this.#readRequest(frame)
    this.broker.send([frame], this.#regulate)
    if (request.exchange.outcome === "unanswered") this.#finish(request)
    else this.#open.push(request)
  }

  #readRequest(frame: Buffer): OpenRequest {
    const { env, topicNames } = this.tap
    const startMs = env.clock.monotonicMs()
    const exchange = this.#newExchange(frame.length)
    const facts = new Facts(topicNames)
    const [key, version] = frame.length >= clientIdAt ? [frame.readInt16BE(4), frame.readInt16BE(6)] : [-1, -1]
    const name = apiName(key)
    if (this.#mayBeToken) {
      // A token never looks like a request. It begins with text, which gives an impossible API or version, or with a
      // tag that is not the number of an API.
      if (name === undefined || version < 0 || version > 100) {
        exchange.api = "(SASL token)"
        return { exchange, facts, startMs, api: undefined }
      }
      this.#mayBeToken = false
    }
    const api = declaredApi(key)
    exchange.api = name ?? (frame.length >= clientIdAt ? `(API ${key})` : "(no request)")
    exchange.version = version
    exchange.correlationId = frame.length >= clientIdAt ? frame.readInt32BE(8) : null
    const reader = new Reader(frame, 4)
    try {
      exchange.clientId = requestHeader.read(reader, api?.requestHeaderVersion(version) ?? 1).clientId
      if (api === undefined) exchange.unread = "ottla does not know this API"
      else if (!includesVersion(api.request.versions, version)) exchange.unread = unknownVersion
      else {
        const message: unknown = api.request.read(reader, version)
        facts.add(message, "request")
        this.#takeRecords(exchange, facts)
        if (this.tap.withMessages) exchange.request = messageData(message)
        const { acks, maxWaitMs, clientSoftwareName, clientSoftwareVersion } = message as RequestDetails
        if (api.key === produce.key && acks === 0) exchange.outcome = "unanswered"
        exchange.maxWaitMs = maxWaitMs ?? null
        if (clientSoftwareName) exchange.clientSoftware = `${clientSoftwareName} ${clientSoftwareVersion}`
      }
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error
      exchange.unread = `the request is malformed: ${error.message}`
    }
    return { exchange, facts, startMs, api }
  }

  /**
   * Passes responses on in order. A response with new brokers waits until their ports are open, and later responses
   * wait with it.
   */
  async #passAnswers(): Promise<void> {
    this.#isPassing = true
    for (let frame = this.#answers.shift(); frame !== undefined; frame = this.#answers.shift()) {
      const request = this.#requestOf(frame)
      const answer = this.#readAnswer(frame, request)
      const { outcome } = request.exchange
      if (outcome === "answered") request.exchange.latencyMs = this.tap.env.clock.monotonicMs() - request.startMs
      const redirected = answer !== undefined && this.#redirect(answer)
      const changed = typeof redirected === "boolean" ? redirected : await redirected
      const payloads: readonly Payload[] = changed
        ? encodeResponse(answer!.api, answer!.version, frame.readInt32BE(4), answer!.message as ResponseOf<Api>)
        : [frame]
      this.client.send(payloads, this.#regulate)
      this.#finish(request)
    }
    this.#isPassing = false
    this.#regulate()
    if (this.#hasEnded) this.#end()
  }

  /**
   * Brokers answer in order, so this is normally the first open request. The correlation id is compared in case a
   * broker does not.
   */
  #requestOf(frame: Buffer): OpenRequest {
    const correlationId = frame.length >= 8 ? frame.readInt32BE(4) : null
    const index = this.#open.findIndex(
      ({ exchange }) => exchange.correlationId === null || exchange.correlationId === correlationId,
    )
    if (index >= 0) return this.#open.splice(index, 1)[0]!
    const exchange = this.#newExchange(null)
    exchange.api = "(no request)"
    exchange.outcome = "unasked"
    exchange.correlationId = correlationId
    return { exchange, facts: new Facts(this.tap.topicNames), startMs: 0, api: undefined }
  }

  #readAnswer(frame: Buffer, { api, exchange, facts }: OpenRequest): Answer | undefined {
    exchange.answerBytes = frame.length
    if (api === undefined || exchange.version === null) return undefined
    const reader = new Reader(frame, 4)
    // No limit for the number of elements, because the client trusts this broker.
    reader.elementsLeft = Number.MAX_SAFE_INTEGER
    try {
      decodeResponseHeader(reader, api, exchange.version)
      const version = answerVersion(api, exchange.version, reader)
      if (!includesVersion(api.response.versions, version)) return undefined
      const message: unknown = api.response.read(reader, version)
      facts.add(message, "answer")
      this.#takeRecords(exchange, facts)
      if (this.tap.withMessages) exchange.answer = messageData(message)
      if (api.key === saslHandshake.key) this.#mayBeToken = version === 0 && facts.errors.size === 0
      return { api, version, message }
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error
      exchange.unread = `the response is malformed: ${error.message}`
      return undefined
    }
  }

  /**
   * Replaces the addresses of brokers by ports of the tap, and removes unknown versions. False: the response is
   * unchanged.
   */
  #redirect({ api, message }: Answer): boolean | Promise<boolean> {
    if (api.key === apiVersions.key) return withholdUnknownVersions(message as ResponseOf<typeof apiVersions>)
    const brokers = brokersNamedIn(api, message)
    return brokers.length > 0 && this.#moveHere(brokers)
  }

  async #moveHere(brokers: readonly NamedBroker[]): Promise<boolean> {
    let isChanged = false
    for (const named of brokers) {
      const local = await this.tap.localOf({ host: named.host, port: named.port })
      if (local === undefined) continue
      Object.assign(named, local)
      isChanged = true
    }
    return isChanged
  }

  /** Called as soon as a message is decoded, so that the memory of a request is not kept until its response arrives. */
  #takeRecords(exchange: Exchange, facts: Facts): void {
    const records = facts.records.splice(0)
    if (this.tap.withRecords) exchange.records = [...(exchange.records ?? []), ...recordsData(records)]
  }

  #finish({ exchange, facts, api }: OpenRequest): void {
    exchange.groupIds = [...facts.groupIds]
    exchange.transactionalIds = [...facts.transactionalIds]
    exchange.partitions = facts.partitions
    exchange.errors = [...facts.errors]
    // Only the response contains the offsets of the records.
    if (api?.key === produce.key && exchange.records !== null)
      exchange.records = recordsFrom(exchange.records, exchange.partitions)
    this.tap.onExchange(exchange)
  }

  /** Called when the broker will send nothing more. */
  #end(): void {
    this.client.end()
    this.ended()
    for (const request of this.#open.splice(0)) {
      request.exchange.outcome = "lost"
      this.#finish(request)
    }
  }

  #newExchange(requestBytes: number | null): Exchange {
    return {
      time: this.tap.env.clock.wallMs(),
      client: this.#clientName,
      clientId: null,
      clientSoftware: null,
      broker: this.#brokerName,
      api: "",
      version: null,
      correlationId: null,
      outcome: "answered",
      latencyMs: null,
      maxWaitMs: null,
      requestBytes,
      answerBytes: null,
      groupIds: [],
      transactionalIds: [],
      partitions: [],
      errors: [],
      unread: null,
      request: null,
      answer: null,
      records: null,
    }
  }
}

interface Answer {
  readonly api: Api
  readonly version: number
  readonly message: unknown
}

/** KIP-511: a broker that does not support the version of an ApiVersions request answers in version 0. */
function answerVersion(api: Api, version: number, reader: Reader): number {
  if (api.key !== apiVersions.key || reader.remaining < 2) return version
  return reader.bytes.readInt16BE(reader.position) === Errors.UNSUPPORTED_VERSION ? 0 : version
}

/** Fields that only some requests have. */
interface RequestDetails {
  readonly acks?: number
  readonly maxWaitMs?: number
  readonly clientSoftwareName?: string
  readonly clientSoftwareVersion?: string
}
