/**
 * Parses JSON bodies and refuses ambiguous or harmful ones.
 *
 * Refused are bytes that are not UTF-8, invalid JSON, lone surrogates, deep nesting, and a name that occurs twice in an
 * object, because parsers disagree about its value.
 */
import type { Buffer } from "node:buffer"
import { decodeText } from "../base/text-encoding.js"
import { endOfString } from "./json-text.js"
import { badField } from "./problem.js"

/** Largest nesting of objects and arrays. */
export const jsonDepthMax = 64

const quote = 0x22

/**
 * Parses a body.
 *
 * Errors: Problem, with `field` as the place of the error.
 */
export function parseJson(bytes: Buffer, field = "body"): unknown {
  let text: string
  try {
    text = decodeText(bytes)
  } catch {
    throw badField(field, "it is not UTF-8", "encode the JSON as UTF-8; write binary values as base64")
  }
  if (text === "") throw badField(field, "it is empty", "send a JSON object")
  const members = countMembers(text, field)
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch (error) {
    throw badField(field, `it is not JSON: ${(error as Error).message}`, "send one complete JSON object")
  }
  if (membersOf(value) !== members)
    throw badField(field, "an object in it has the same name twice", "write each name of an object once")
  // A lone surrogate can only be written as an escape, and would be stored as another character.
  if (text.includes("\\u") && !isWellFormed(value))
    throw badField(
      field,
      "a text in it contains a lone surrogate",
      "write the complete character; write binary values as base64",
    )
  return value
}

function isWellFormed(value: unknown): boolean {
  if (typeof value === "string") return !/\p{Surrogate}/u.test(value)
  if (typeof value !== "object" || value === null) return true
  return Object.entries(value).every((each) => each.every(isWellFormed))
}

/** Each member of an object has one colon outside of strings. */
function countMembers(text: string, field: string): number {
  let members = 0
  let depth = 0
  for (let at = 0; at < text.length; at++) {
    switch (text.charCodeAt(at)) {
      case quote:
        at = endOfString(text, at)
        break
      case 0x3a:
        members++
        break
      case 0x7b:
      case 0x5b:
        if (++depth > jsonDepthMax)
          throw badField(field, `it has more than ${jsonDepthMax} levels`, "send JSON with fewer levels, or text")
        break
      case 0x7d:
      case 0x5d:
        depth--
    }
  }
  return members
}

function membersOf(value: unknown): number {
  if (typeof value !== "object" || value === null) return 0
  let members = 0
  if (Array.isArray(value)) {
    for (const each of value) members += membersOf(each)
    return members
  }
  for (const name in value) members += 1 + membersOf((value as Record<string, unknown>)[name])
  return members
}
