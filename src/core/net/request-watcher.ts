/** Defines how a connection reports the steps of its requests. A watcher must not use the connection in a call. */
import type { Api } from "../protocol/message.js"
import type { PeerError } from "./peer.js"

export interface WatchedRequest {
  sent(version: number, correlationId: number): void
  /** `bytes`: the size of the response. */
  answered(bytes: number): void
  failed(error: PeerError): void
}

/** `address` is host:port. */
export interface RequestWatcher {
  created(address: string, api: Api): WatchedRequest
  /** The number of requests that wait for a login or for the end of a throttle time has changed. */
  held(address: string, requests: number): void
}
