/**
 * Parses a user as `kafka-storage.sh format --add-scram` takes it: `SCRAM-SHA-512=[name=alice,password=secret]`.
 *
 * The errors are SecuritySettingError with Kafka's messages, but they never quote a value. Source: Kafka's ScramParser.
 */
import type { Random } from "../../env/env.js"
import { SecuritySettingError } from "../settings.js"
import {
  iterationsMax,
  iterationsMin,
  saltOf,
  saltPassword,
  type ScramCredential,
  scramKeys,
  scramMechanismOf,
} from "./scram.js"

/** The value of a UserScramCredentialRecord. */
export interface ScramUser extends ScramCredential {
  readonly name: string
  readonly mechanism: number
}

const partNames = ["name", "password", "salt", "saltedpassword", "iterations"]

function refuse(message: string): never {
  throw new SecuritySettingError(message)
}

export function parseScramArgument(text: string, random: Pick<Random, "bytes">): ScramUser {
  const [, mechanismName = "", list = ""] =
    /^([\w-]*)=(.*)$/s.exec(text.trim()) ?? refuse("Failed to find equals sign in SCRAM argument")
  const mechanism =
    scramMechanismOf(mechanismName) ?? refuse(`The add-scram mechanism ${mechanismName} is not supported.`)
  if (!list.startsWith("[")) refuse("Expected configuration string to start with [")
  if (!list.endsWith("]")) refuse("Expected configuration string to end with ]")
  const parts = new Map<string, string>()
  for (const part of list.slice(1, -1).match(/[^,=]*=".*?"(?=,|$)|[^,]+/gs) ?? []) {
    const [, name, quoted, plain] =
      /^([^=]*)=(?:"(.*)"|(.*))$/s.exec(part) ?? refuse("No equals sign found in SCRAM component")
    if (!partNames.includes(name!.trim()))
      refuse(`Unknown SCRAM configurations; the known ones are ${partNames.join(", ")}`)
    parts.set(name!.trim(), quoted ?? plain!)
  }
  const decoded = (name: string): Buffer | undefined => {
    const value = parts.get(name)
    if (value === undefined) return undefined
    return /^[A-Za-z0-9+/]+={0,2}$/.test(value)
      ? Buffer.from(value, "base64")
      : refuse(`Failed to decode given ${name}`)
  }
  const name = parts.get("name") || refuse("You must supply 'name' to add-scram")
  const iterations = Number(parts.get("iterations") ?? iterationsMin)
  if (!Number.isInteger(iterations)) refuse("Failed to parse iterations count")
  if (iterations < iterationsMin || iterations > iterationsMax) {
    const limit = iterations < iterationsMin ? `>= ${iterationsMin}` : `<= ${iterationsMax}`
    refuse(`The 'iterations' value must be ${limit} for add-scram using ${mechanism.name.replaceAll("-", "_")}`)
  }
  const password = parts.get("password")
  const salt = decoded("salt") ?? saltOf(random.bytes(32))
  const salted =
    password !== undefined
      ? saltPassword(mechanism, password, salt, iterations)
      : (decoded("saltedpassword") ?? refuse("You must supply one of 'password' or 'saltedpassword' to add-scram"))
  if (password === undefined && !parts.has("salt")) refuse("You must supply 'salt' with 'saltedpassword' to add-scram")
  const { storedKey, serverKey } = scramKeys(mechanism, salted)
  return { name, mechanism: mechanism.code, salt, storedKey, serverKey, iterations }
}

/** Parses several users that are separated by semicolons. */
export const parseScramArguments = (text: string, random: Pick<Random, "bytes">): ScramUser[] =>
  text
    .split(/(?<=\])\s*;\s*(?=SCRAM-|$)/)
    .filter((each) => each.trim() !== "")
    .map((each) => parseScramArgument(each, random))
