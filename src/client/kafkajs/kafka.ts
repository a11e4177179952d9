/**
 * The class `Kafka` of kafkajs: creates producers, consumers and admin clients, and converts the options of kafkajs to
 * those of Ottla's client.
 *
 * Unsupported options cause an error or have no effect.
 */
import { ClientCore } from "../core.js"
import type { Observer } from "../tracing/observer.js"
import type { Env } from "../../core/env/env.js"
import { Admin } from "./admin.js"
import { Connection } from "./connection.js"
import { logLevel } from "./constants.js"
import { Consumer } from "./consumer.js"
import type { ConsumerConfig } from "./consumer-types.js"
import type { Mechanism } from "./custom-mechanism.js"
import { KafkaJSNonRetriableError, KafkaJSNotImplemented, translated } from "./errors.js"
import { createLogger, levelNamed, type LogEntry, type Logger, type logCreator, type LoggerParts } from "./logger.js"
import type { ClientKind } from "./network-events.js"
import { plainObject } from "./plain-object.js"
import { Producer, type ProducerConfig } from "./producer.js"
import type { RetryOptions } from "./retry.js"
import { type SASLOptions, type SslOptions, securityOf } from "./security.js"
import { TransactionCommits } from "./transaction-commits.js"
import { channels } from "../tracing/channels.js"
import { recreatesTopics } from "../options/options.js"

export type BrokersFunction = () => string[] | Promise<string[]>

export interface KafkaConfig {
  /** Addresses of brokers, or a function that returns them and is called for each attempt to connect. */
  brokers: string[] | BrokersFunction
  clientId?: string
  connectionTimeout?: number
  authenticationTimeout?: number
  reauthenticationThreshold?: number
  requestTimeout?: number
  enforceRequestTimeout?: boolean
  retry?: RetryOptions
  logLevel?: logLevel
  logCreator?: logCreator
  ssl?: SslOptions | boolean | null | undefined
  sasl?: SASLOptions | Mechanism | null | undefined
  /** Not supported: refused, so that a program that needs a proxy does not connect without it. */
  socketFactory?: unknown
}

/** Options that producers and consumers have in common. */
interface TopicOptions {
  readonly allowAutoTopicCreation?: boolean
  readonly metadataMaxAge?: number
  readonly retry?: RetryOptions
}

function checkBrokers(brokers: string[] | undefined): string[] {
  if (Array.isArray(brokers) && brokers.length > 0) return brokers
  throw new KafkaJSNonRetriableError("brokers: add at least one address, such as localhost:9092")
}

/** The package in the folder `kafkajs/` overrides the method with this key. */
export const created: unique symbol = Symbol.for("ottla.kafkajs.created")

// Private fields would not work behind a Proxy, and names could collide with those of a subclass.
const rootLogger: unique symbol = Symbol("logger")
const configOf: unique symbol = Symbol("config")
const connectionOf: unique symbol = Symbol("connection")
const commitsOf: unique symbol = Symbol("commits")

/** All other methods of an admin client connect if necessary, as in kafkajs. */
const methodsWithoutRequests: readonly string[] = ["connect", "disconnect", "logger"]

export class KafkaCore {
  private readonly [rootLogger]: Logger
  /** It has secrets, which `util.inspect` must not show. */
  private readonly [configOf]: () => KafkaConfig
  private readonly [commitsOf]: TransactionCommits = new TransactionCommits()

  /**
   * `write`: writes log lines if the program has no `logCreator`. `wantedLevel`: a level such as "info" that overrides
   * the program's.
   */
  constructor(
    private readonly env: Env,
    config: KafkaConfig,
    write: (entry: LogEntry) => void,
    wantedLevel = "",
  ) {
    if (config.socketFactory)
      throw new KafkaJSNotImplemented(
        "socketFactory: Ottla's client opens its own sockets and does not support proxies",
      )
    this[configOf] = () => config
    const level = levelNamed(wantedLevel) ?? config.logLevel ?? logLevel.INFO
    const logs: LoggerParts = { clock: env.clock, write: config.logCreator?.(level) ?? write, shared: { level } }
    this[rootLogger] = createLogger(logs)
  }

  logger(): Logger {
    return this[rootLogger]
  }

  private [connectionOf](
    name: ClientKind,
    { allowAutoTopicCreation, metadataMaxAge, retry = this[configOf]().retry }: TopicOptions,
  ) {
    const { brokers, clientId = "kafkajs", requestTimeout, ssl, sasl } = this[configOf]()
    const make = async (observer: Observer) => {
      const bootstrap = checkBrokers(typeof brokers === "function" ? await brokers() : brokers)
      const options = {
        ...{ bootstrap, clientId, logger: this[rootLogger].namespace("Client") },
        [recreatesTopics]: true,
        ...(requestTimeout !== undefined && { requestTimeout }),
        ...(retry?.initialRetryTime !== undefined && { retryBackoff: Math.max(1, retry.initialRetryTime) }),
        ...(allowAutoTopicCreation !== undefined && { allowAutoTopicCreation }),
        ...(metadataMaxAge !== undefined && { metadataMaxAge }),
      }
      const observed = { ...observer, send: channels.send, batch: channels.batch }
      return translated(
        () => new ClientCore(this.env, options, observed, securityOf(this.env, ssl, sasl, this[rootLogger])),
      )
    }
    const { clock, timers } = this.env
    const logger = this[rootLogger].namespace("Client")
    return new Connection({ name, clientId, clock, timers, logger, retry: retry ?? {}, make })
  }

  /** Gets each new producer and consumer, and returns the object for the program. */
  protected [created]<T>(client: T, _kind: ClientKind, _connection: Pick<Connection, "clusterId">): T {
    return client
  }

  producer(config: ProducerConfig = {}): Producer {
    const logger = this[rootLogger].namespace("Producer")
    const connection = this[connectionOf]("producer", config)
    const producer = new Producer(
      { connection, clock: this.env.clock, logger, transactionCommits: this[commitsOf] },
      config,
    )
    return this[created](plainObject(producer), "producer", connection)
  }

  consumer(config: ConsumerConfig): Consumer {
    const logger = this[rootLogger].namespace("Consumer")
    // A consumer has its own default for `retries`.
    const { retries: _, ...shared } = this[configOf]().retry ?? {}
    const retry = { ...shared, ...config.retry }
    const connection = this[connectionOf]("consumer", config)
    const consumer = new Consumer(
      { connection, env: this.env, logger, transactionCommits: this[commitsOf] },
      { ...config, retry },
    )
    return this[created](plainObject(consumer), "consumer", connection)
  }

  admin(config: { readonly retry?: RetryOptions } = {}): Admin {
    const logger = this[rootLogger].namespace("Admin")
    const connection = this[connectionOf]("admin", config)
    return plainObject(new Admin({ connection, clock: this.env.clock, logger }), (name, call) =>
      connection.isOpen || methodsWithoutRequests.includes(name) ? call() : connection.open().then(call),
    )
  }
}
