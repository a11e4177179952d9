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
  /** The header X-Forwarded-For. Anybody can write it, so it gives no rights. */
  readonly forwardedFor?: string | undefined
  /** Another node has admitted the request, and has passed it on. */
  readonly isForwarded?: boolean | undefined
}

/** `header` gets names in lower case. */
export const senderAt = (address: string | undefined, header: (name: string) => string | undefined): Sender => ({
  address: address ?? "",
  authorization: header("authorization"),
  host: header("host"),
  forwardedFor: header("x-forwarded-for"),
})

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
  /** The OpenAPI document, its page and unknown paths need credentials too. */
  readonly guardsAllPaths?: boolean
  /** Errors: Problem 401, 429; ConnectionError. */
  admit(sender: Sender): Promise<Admission>
}
