/** Defines how an HTTP API with authentication finds the routes that act for the sender of a request. */
import type { Mount } from "./mount.js"
import type { Occupancy } from "./occupancy.js"
import type { Route } from "./route.js"

export interface Sender {
  /** The IP address of the client. Headers of proxies are not used. */
  readonly address: string
  /** The headers with these names. */
  readonly authorization: string | undefined
  readonly host: string | undefined
  /** Another node has admitted the request, and has passed it on. */
  readonly isForwarded?: boolean | undefined
}

export interface Admission {
  /** In the order of the API's routes. */
  readonly routes: readonly Route[]
  readonly mount: Mount
  /** The sender's part of the limits. */
  readonly occupancy: Occupancy
  /** Call it once, at the end of the request. */
  release(): void
}

export interface Gate {
  /** Errors: Problem 401, 429; ConnectionError. */
  admit(sender: Sender): Promise<Admission>
}
