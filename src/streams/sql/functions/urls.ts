/** Lists the functions of SQL for URLs. The class `URL` would change their case, their ports and their paths. */
import { badInput } from "../no-result.js"
import { types } from "../types.js"
import { type Functions, scalar, type ScalarFunction } from "./scalar.js"

const { string, int } = types

/** The parts of RFC 3986. */
const uri =
  /^(?:(?<scheme>[^:/?#]+):)?(?:\/\/(?<authority>[^/?#]*))?(?<path>[^?#]*)(?:\?(?<query>[^#]*))?(?:#(?<fragment>.*))?$/s

const partOf = (url: string, name: string): string | undefined =>
  /[\s"<>\\^`{|}]/.test(url) ? badInput("the URL has a character that must be escaped") : uri.exec(url)?.groups?.[name]

const serverOf = (url: string): Record<string, string> | undefined =>
  /^(?:[^@]*@)?(?<host>\[[^\]]*\]|[^:@]+)(?::(?<port>\d{1,9})?)?$/.exec(partOf(url, "authority") ?? "")?.groups

const decoded = (text: string | undefined): string | undefined => text && decodeURIComponent(text)
const extracting = (name: string): ScalarFunction => scalar("s", string, (url: string) => decoded(partOf(url, name)))

function port(url: string): number | null {
  const digits = serverOf(url)?.port
  return digits === undefined ? null : Number(digits)
}

function parameter(url: string, name: string): string | undefined {
  const pairs = partOf(url, "query")
    ?.split("&")
    .map((pair) => pair.split(/=(.*)/s))
  return decoded(pairs?.find(([key]) => decoded(key) === name)?.[1])
}

export const urlFunctions: Functions = {
  URL_ENCODE_PARAM: scalar("s", string, (text: string) => String(new URLSearchParams([["", text]])).slice(1)),
  URL_DECODE_PARAM: scalar("s", string, (text: string) => decoded(text.replaceAll("+", " "))),
  URL_EXTRACT_PROTOCOL: extracting("scheme"),
  URL_EXTRACT_HOST: scalar("s", string, (url: string) => serverOf(url)?.host),
  URL_EXTRACT_PORT: scalar("s", int, port),
  URL_EXTRACT_PATH: extracting("path"),
  URL_EXTRACT_QUERY: extracting("query"),
  URL_EXTRACT_FRAGMENT: extracting("fragment"),
  URL_EXTRACT_PARAMETER: scalar("ss", string, parameter),
}
