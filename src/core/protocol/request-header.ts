/**
 * Encodes complete frames of requests and responses (size, header and message), and decodes their headers.
 *
 * The version of the header depends on the version of the API. `net/` divides a stream into frames.
 */
import type { BufferSource } from "../base/buffer-pool.js"
import { arrayElementsMax, MalformedError, Reader } from "../base/reader.js"
import { Writer } from "../base/writer.js"
import type { FileRegion } from "../env/env.js"
import type { Fields, InputOf } from "./field.js"
import type { Api } from "./message.js"
import { requestHeader, responseHeader } from "./messages/headers.js"
import { apiByKey } from "./messages/index.js"

export interface RequestHeader {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string | null
  /** Undefined for an unknown key. The caller checks whether the version is supported. */
  readonly api: Api | undefined
}

/**
 * Reads the header of a request. The reader is then at the start of the body. Headers of unsupported versions are read
 * too, because ApiVersions must respond to them. An unknown key is read as version 1.
 * Errors: MalformedError.
 */
export function decodeRequestHeader(reader: Reader): RequestHeader {
  const start = reader.position
  const apiKey = reader.int16()
  const apiVersion = reader.int16()
  reader.position = start
  if (apiVersion < 0) throw new MalformedError(`version ${apiVersion} of API ${apiKey}`)
  const api = apiByKey(apiKey)
  const { correlationId, clientId } = requestHeader.read(reader, api?.requestHeaderVersion(apiVersion) ?? 1)
  return { apiKey, apiVersion, correlationId, clientId, api }
}

export function decodeResponseHeader<Q extends Fields, S extends Fields>(
  reader: Reader,
  api: Api<Q, S>,
  version: number,
): { correlationId: number } {
  return responseHeader.read(reader, api.responseHeaderVersion(version))
}

/** A response is larger than its request: a partition has lists of replicas, and a topic has dozens of settings. */
export const responseElementsMax = 10 * arrayElementsMax

/** Returns a reader for the body of a response, which has header and body. Errors: MalformedError. */
export function responseBody<Q extends Fields, S extends Fields>(
  response: Buffer,
  api: Api<Q, S>,
  version: number,
): Reader {
  const reader = new Reader(response)
  reader.elementsLeft = responseElementsMax
  decodeResponseHeader(reader, api, version)
  return reader
}

/** Encodes a complete request frame including its size. Errors: EncodeError if the version cannot contain the value. */
export function encodeRequest<Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  version: number,
  correlationId: number,
  clientId: string | null,
  request: InputOf<Q>,
  memory?: BufferSource,
): (Buffer | FileRegion)[] {
  const writer = beginFrame(memory)
  const header = { requestApiKey: api.key, requestApiVersion: version, correlationId, clientId }
  requestHeader.encode(writer, header, api.requestHeaderVersion(version))
  api.request.encode(writer, request, version)
  return finishFrame(writer)
}

/**
 * Encodes a complete response frame including its size. Records are passed on by reference. Errors: EncodeError if the
 * version cannot contain the value.
 */
export function encodeResponse<Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  version: number,
  correlationId: number,
  response: InputOf<S>,
  memory?: BufferSource,
): (Buffer | FileRegion)[] {
  const writer = beginFrame(memory)
  responseHeader.encode(writer, { correlationId }, api.responseHeaderVersion(version))
  api.response.encode(writer, response, version)
  return finishFrame(writer)
}

/** Most frames fit into their first buffer. */
const firstBytes = 2048

function beginFrame(memory: BufferSource | undefined): Writer<FileRegion> {
  const writer = new Writer<FileRegion>(firstBytes, memory)
  writer.int32(0)
  return writer
}

function finishFrame(writer: Writer<FileRegion>): (Buffer | FileRegion)[] {
  writer.patchInt32(0, writer.length - 4)
  return writer.finish()
}
