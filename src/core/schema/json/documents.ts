/** Finds the schema that a `$ref` names, in the text itself or in its references. It never fetches an address. */
import { InvalidSchemaError, type SchemaSource } from "../format.js"
import { type JsonObject, type JsonValue, parseJsonValue } from "../json-value.js"

export type Draft = 4 | 6 | 7 | 2019 | 2020

export interface Located {
  readonly json: JsonValue
  readonly draft: Draft
}

/** A document, or a part of it that has its own `$id`. */
interface Resource extends Located {
  readonly address: string
  readonly document: JsonValue
  readonly anchors: Map<string, JsonValue>
}

/** Every relative `$ref` copies the address of its resource. */
const addressCharsMax = 2048
const quotedCharsMax = 200
const defaultAddress = "mem://input/"

const draftsByPath = new Map<string, Draft>([
  ["schema", 4],
  ["draft-04/schema", 4],
  ["draft-06/schema", 6],
  ["draft-07/schema", 7],
  ["draft/2019-09/schema", 2019],
  ["draft/2020-12/schema", 2020],
])
/** Stands for the schema of a draft. */
const anySchema: JsonObject = new Map([["type", ["object", "boolean"]]])
const draftAddress =
  /^https?:\/\/json-schema\.org\/(?:draft-0[467]\/schema|draft\/20(?:19-09|20-12)\/(?:schema|meta\/.+))$/

const dataKeywords = new Set(["enum", "const", "default", "examples"])
const keywordsWithNames = new Set([
  ...["properties", "patternProperties", "dependencies", "dependentSchemas", "definitions", "$defs"],
])

export const isModern = (draft: Draft): boolean => draft >= 2019

/** A `$dynamicRef` is followed like a `$ref`. */
export const referenceKeywords = (draft: Draft): readonly string[] =>
  isModern(draft) ? ["$ref", "$dynamicRef"] : ["$ref"]

/** For a message. */
export const shortened = (text: string): string =>
  text.length > quotedCharsMax ? `${text.slice(0, quotedCharsMax)}...` : text

function draftOf(json: JsonValue): Draft | undefined {
  const address = json instanceof Map ? json.get("$schema") : undefined
  if (typeof address !== "string") return undefined
  return draftsByPath.get(/^https?:\/\/json-schema\.org\/([^#]*)#?$/.exec(address)?.[1] ?? "")
}

function splitFragment(reference: string): [address: string, fragment: string] {
  const at = reference.indexOf("#")
  return at < 0 ? [reference, ""] : [reference.slice(0, at), reference.slice(at + 1)]
}

function absolute(address: string, base: string): string {
  // A URN is no base for relative addresses.
  const usable = [base, defaultAddress].find((each) => URL.canParse(address, each))
  const result = usable === undefined ? address : new URL(address, usable).href
  if (result.length <= addressCharsMax) return result
  throw new InvalidSchemaError(`the address "${shortened(result)}" has more than ${addressCharsMax} characters`)
}

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

function follow(root: JsonValue, pointer: string): JsonValue | undefined {
  let json: JsonValue | undefined = root
  for (const segment of pointer.split("/").slice(1)) {
    const name = percentDecoded(segment).replaceAll("~1", "/").replaceAll("~0", "~")
    if (json instanceof Map) json = json.get(name)
    else if (Array.isArray(json) && /^\d+$/.test(name)) json = json[Number(name)]
    else return undefined
  }
  return json
}

function find({ json, document, anchors }: Resource, fragment: string): JsonValue | undefined {
  if (fragment === "") return json
  if (!fragment.startsWith("/")) return anchors.get(fragment)
  return (
    follow(json, fragment) ??
    follow(document, fragment) ??
    // Confluent finds the members of `definitions` also under `$defs`.
    follow(document, fragment.replace(/^\/\$defs\//, "/definitions/")) ??
    anchors.get(fragment)
  )
}

/** All methods throw InvalidSchemaError. */
export class Documents {
  readonly root: Located
  private readonly rootResource: Resource
  private readonly resources = new Map<string, Resource>()
  /** For the objects that have a reference. */
  private readonly resourceOf = new Map<JsonObject, Resource>()
  /** Referenced texts by address. They are parsed on first use. */
  private readonly texts = new Map<string, string>()

  constructor(json: JsonValue, referenced: SchemaSource["referenced"]) {
    this.rootResource = this.add(json, defaultAddress, draftOf(json) ?? 7)
    this.root = this.rootResource
    for (const base of [this.rootResource.address, defaultAddress])
      for (const [name, text] of referenced) {
        const address = absolute(splitFragment(name)[0], base)
        if (!this.texts.has(address)) this.texts.set(address, text)
      }
  }

  /** `reference` is the value of a reference keyword in `holder`. */
  resolve(holder: JsonObject, reference: string): Located {
    const from = this.resourceOf.get(holder) ?? this.rootResource
    const [name, fragment] = splitFragment(reference)
    const resource =
      name === "" ? from : (this.open(absolute(name, from.address)) ?? this.open(absolute(name, defaultAddress)))
    if (resource === undefined) {
      if (draftAddress.test(name)) return { json: fragment === "" ? anySchema : true, draft: 7 }
      throw new InvalidSchemaError(
        `$ref "${shortened(reference)}" is not among the references of the schema, and addresses are not fetched`,
      )
    }
    const json = find(resource, fragment)
    if (json === undefined) throw new InvalidSchemaError(`$ref "${shortened(reference)}" points to nothing`)
    return { json, draft: resource.draft }
  }

  private open(address: string): Resource | undefined {
    const known = this.resources.get(address)
    const text = this.texts.get(address)
    if (known !== undefined || text === undefined) return known
    const json = parseJsonValue(text)
    return this.add(json, address, draftOf(json) ?? this.root.draft)
  }

  private add(json: JsonValue, address: string, draft: Draft): Resource {
    const resource = this.index(json, { json, draft, address, document: json, anchors: new Map() })
    this.resources.set(address, resource)
    return resource
  }

  /** Records the ids, anchors and references in `json`. Returns the resource that it belongs to. */
  private index(json: JsonValue, outer: Resource): Resource {
    if (Array.isArray(json)) for (const each of json) this.index(each, outer)
    if (!(json instanceof Map)) return outer
    const id = json.get(outer.draft === 4 ? "id" : "$id")
    const [name, fragment] = typeof id === "string" ? splitFragment(id) : ["", ""]
    let resource = outer
    if (name !== "") {
      resource = { ...outer, json, address: absolute(name, outer.address), anchors: new Map() }
      if (!this.resources.has(resource.address)) this.resources.set(resource.address, resource)
    }
    for (const anchor of [fragment, json.get("$anchor"), json.get("$dynamicAnchor")])
      if (typeof anchor === "string" && anchor !== "") resource.anchors.set(anchor, json)
    if (json.has("$ref") || json.has("$dynamicRef")) this.resourceOf.set(json, resource)
    for (const [keyword, value] of json) {
      if (value instanceof Map && keywordsWithNames.has(keyword))
        for (const each of value.values()) this.index(each, resource)
      else if (!dataKeywords.has(keyword)) this.index(value, resource)
    }
    return resource
  }
}
