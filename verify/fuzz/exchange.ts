/**
 * Sends bytes to a broker on a new connection and collects the responses. Also has the helpers that all socket fuzz
 * tests share.
 */
import { connect } from "node:net"
import type { NextInt } from "../../src/core/protocol/generate.js"
import { apiVersions } from "../../src/core/protocol/messages/api-versions.js"
import { fetch } from "../../src/core/protocol/messages/fetch.js"
import { encodeRequest } from "../../src/core/protocol/request-header.js"

/** Maximum wait for a response or the end of the connection. Requests that may take longer are exempt. */
const answerMs = 10_000
/** APIs whose responses may come late because the request allows it. */
const patientApis = new Set([fetch.key])
const lastCorrelationId = 0x7ffffff1

export interface Address {
  readonly host: string
  readonly port: number
  /** Port of the same node for controllers and brokers; undefined if unknown. */
  readonly controllerPort?: number
}

export type ServerReaction = "answered" | "closed" | "silent"

export interface Exchange {
  readonly outcome: ServerReaction
  /** Frames without their lengths. */
  readonly answers: readonly Buffer[]
}

/** Sends bytes, then waits until `frames` responses have arrived, the connection has ended, or `waitMs` have passed. */
export function exchange(
  address: Address,
  chunks: readonly Buffer[],
  frames: number,
  waitMs = answerMs,
): Promise<Exchange> {
  return new Promise((resolve) => {
    const socket = connect({ ...address })
    let received = Buffer.alloc(0)
    const answers: Buffer[] = []
    const done = (outcome: ServerReaction) => {
      clearTimeout(timer)
      socket.destroy()
      resolve({ outcome, answers })
    }
    const timer = setTimeout(() => done("silent"), waitMs)
    socket.on("error", () => {})
    socket.on("close", () => done("closed"))
    socket.on("connect", () => {
      for (const chunk of chunks) socket.write(chunk)
    })
    socket.on("data", (chunk: Buffer) => {
      received = Buffer.concat([received, chunk])
      while (received.length >= 4 && received.length >= 4 + received.readInt32BE(0)) {
        const end = 4 + received.readInt32BE(0)
        answers.push(received.subarray(4, end))
        received = received.subarray(end)
        if (answers.length >= frames) return done("answered")
      }
    })
  })
}

export const frameOf = (parts: readonly unknown[]): Buffer => Buffer.concat(parts as Buffer[])

export function prefixed(bytes: Buffer): Buffer {
  const frame = Buffer.alloc(4 + bytes.length)
  frame.writeInt32BE(bytes.length)
  bytes.copy(frame, 4)
  return frame
}

export const ping = (): Buffer =>
  frameOf(
    encodeRequest(apiVersions, 0, lastCorrelationId, "fuzz", { clientSoftwareName: "", clientSoftwareVersion: "" }),
  )

export const seededBytes = (length: number, nextInt: NextInt): Buffer =>
  Buffer.from(Array.from({ length }, () => nextInt(256)))

export const oneOf = <T>(values: readonly T[], nextInt: NextInt): T => values[nextInt(values.length)]!

/** Resolves with the problem, or undefined. */
export type Attack = (address: Address, nextInt: NextInt) => Promise<string | undefined>

export const isPatient = (frame: Buffer): boolean => patientApis.has(frame.readInt16BE(4))
export const patientMs = (frame: Buffer): number => (isPatient(frame) ? 300 : answerMs)
