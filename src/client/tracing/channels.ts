/** Has the channels of `node:diagnostics_channel` on which clients publish their events. */
import { channel } from "node:diagnostics_channel"
import type { Observer } from "./observer.js"

export const channels: Observer = {
  request: channel("ottla:client:request"),
  send: channel("ottla:producer:send"),
  batch: channel("ottla:consumer:batch"),
}
