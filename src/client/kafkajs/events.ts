/** Calls the listeners of kafkajs's instrumentation events, which programs add with `on(name, listener)`. */
import type { Clock } from "../../core/env/env.js"
import { KafkaJSNonRetriableError } from "./errors.js"
import type { EventPayloads } from "./event-payloads.js"
import { type Logger, logThrown } from "./logger.js"

export interface InstrumentationEvent<T> {
  readonly id: string
  readonly type: string
  readonly timestamp: number
  readonly payload: T
}

export type RemoveInstrumentationEventListener<T> = (() => void) & { readonly eventName?: T }

type Listener = (event: InstrumentationEvent<never>) => unknown

export class Events<Names extends Readonly<Record<string, keyof EventPayloads>>> {
  readonly #listeners = new Map<keyof EventPayloads, Set<Listener>>()
  #count = 0

  constructor(
    readonly names: Names,
    private readonly clock: Pick<Clock, "wallMs">,
    private readonly logger: Logger,
  ) {}

  /**
   * Errors of listeners are logged and have no other effect. Errors: KafkaJSNonRetriableError for an unknown event
   * name.
   */
  on<Name extends Names[keyof Names]>(
    name: Name,
    listener: (event: InstrumentationEvent<EventPayloads[Name]>) => unknown,
  ): RemoveInstrumentationEventListener<Name> {
    if (!Object.values(this.names).includes(name)) {
      const all = Object.entries(this.names).map(([key, type]) => `${type.split(".")[0]}.events.${key}`)
      throw new KafkaJSNonRetriableError(`Event name should be one of ${all.join(", ")}`)
    }
    let listeners = this.#listeners.get(name)
    if (listeners === undefined) this.#listeners.set(name, (listeners = new Set()))
    listeners.add(listener as Listener)
    return () => void listeners.delete(listener as Listener)
  }

  hasListeners(name: keyof EventPayloads): boolean {
    return this.#listeners.has(name)
  }

  /** For events from inside the client, which listeners must not enter again. */
  emitSoon<Name extends keyof EventPayloads>(name: Name, payload: EventPayloads[Name]): void {
    if (this.hasListeners(name)) void Promise.resolve().then(() => this.emit(name, payload))
  }

  emit<Name extends keyof EventPayloads>(name: Name, payload: EventPayloads[Name]): void {
    const listeners = this.#listeners.get(name)
    if (listeners === undefined || listeners.size === 0) return
    const event = { id: String(++this.#count), type: name, timestamp: this.clock.wallMs(), payload }
    for (const listener of [...listeners]) void this.#call(listener, event as unknown as InstrumentationEvent<never>)
  }

  async #call(listener: Listener, event: InstrumentationEvent<never>): Promise<void> {
    try {
      await listener(event)
    } catch (error) {
      logThrown(this.logger, `A listener of ${event.type} has failed`, error, { eventName: event.type })
    }
  }
}
