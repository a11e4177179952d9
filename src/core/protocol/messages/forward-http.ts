/**
 * ForwardHttp: a node passes an HTTP request of a consumer group to the node of its coordinator. Only Ottla has it.
 *
 * The broker gives it to the HTTP API of its node, and reads neither request nor response.
 */
import { Buffer } from "node:buffer"
import { array, bytes, int16, string } from "../field.js"
import { api, type RequestOf, type ResponseOf } from "../message.js"

export const forwardHttp = api({
  name: "ForwardHttp",
  key: 20_061,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    // of a poll, otherwise empty
    id: string(),
    // earlier polls whose responses have not reached their callers
    lost: array(string()),
    clientAddress: string(),
    // JSON with method, path, query and headers; empty: the request only reports `lost`, and confirms the poll `id`
    head: bytes(),
    body: bytes(),
  },
  response: {
    errorCode: int16(),
    status: int16(),
    // JSON
    headers: bytes(),
    body: bytes(),
  },
})

export type ForwardedRequest = RequestOf<typeof forwardHttp>
export type ForwardedResponse = ResponseOf<typeof forwardHttp>
/** Never rejects. */
export type AnswerForwarded = (request: ForwardedRequest) => Promise<ForwardedResponse>

const none = Buffer.alloc(0)

export const lossNotice = (lost: string[]): ForwardedRequest => ({
  id: "",
  lost,
  clientAddress: "",
  head: none,
  body: none,
})

/** A response without an HTTP response. */
export const unforwarded = (errorCode: number): ForwardedResponse => ({
  errorCode,
  status: 0,
  headers: none,
  body: none,
})
