/** Emits the events of kafkajs about requests and fetches. */
import type { Observer } from "../tracing/observer.js"
import type { Clock } from "../../core/env/env.js"
import type { WatchedRequest } from "../../core/net/request-watcher.js"
import type { Api } from "../../core/protocol/message.js"
import type { EventPayloads } from "./event-payloads.js"

export type ClientKind = "producer" | "consumer" | "admin"

export interface NetworkListeners {
  emitSoon<Name extends keyof EventPayloads>(name: Name, payload: EventPayloads[Name]): void
}

export interface NetworkEventParts {
  readonly name: ClientKind
  readonly clientId: string
  readonly clock: Pick<Clock, "wallMs" | "monotonicMs">
}

export function networkEvents(
  { name, clientId, clock }: NetworkEventParts,
  events: NetworkListeners,
): Pick<Observer, "watcher" | "fetching"> {
  const since = (startMs: number): number => Math.round(clock.monotonicMs() - startMs)

  function created(broker: string, api: Api): WatchedRequest {
    const createdMs = clock.monotonicMs()
    const payload = {
      broker,
      clientId,
      apiName: api.name,
      apiKey: api.key,
      apiVersion: 0,
      correlationId: 0,
      createdAt: clock.wallMs(),
      sentAt: 0,
      pendingDuration: 0,
      duration: 0,
      size: 0,
    }
    const end = (event: "request" | "request_timeout", bytes: number): void => {
      payload.duration = since(createdMs) - payload.pendingDuration
      payload.size = bytes
      events.emitSoon(`${name}.network.${event}`, payload)
    }
    return {
      sent(version, correlationId) {
        payload.apiVersion = version
        payload.correlationId = correlationId
        payload.pendingDuration = since(createdMs)
        payload.sentAt = payload.createdAt + payload.pendingDuration
      },
      answered: (bytes) => end("request", bytes),
      failed({ code }) {
        if (code === "timed out") end("request_timeout", 0)
      },
    }
  }

  function held(broker: string, queueSize: number): void {
    events.emitSoon(`${name}.network.request_queue_size`, { broker, clientId, queueSize })
  }

  function fetching(nodeId: number): () => void {
    const startMs = clock.monotonicMs()
    events.emitSoon("consumer.fetch_start", { nodeId })
    // kafkajs always reports 0 batches.
    return () => events.emitSoon("consumer.fetch", { numberOfBatches: 0, duration: since(startMs), nodeId })
  }

  return { watcher: { created, held }, fetching }
}
