/** Finds the routes of an OpenAPI document, with their parameters, statuses, content types and JSON keys. */
import { Names } from "./names.js"

interface Schema {
  readonly $ref?: string
  readonly properties?: Record<string, Schema>
  readonly additionalProperties?: Schema | boolean
  readonly items?: Schema
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
  readonly allOf?: readonly Schema[]
  readonly "x-also-accepted"?: readonly Schema[]
  readonly enum?: readonly unknown[]
}

interface Body {
  readonly content?: Record<string, { readonly schema?: Schema }>
}

interface Operation {
  readonly parameters?: readonly { readonly name: string; readonly in: string; readonly schema?: Schema }[]
  readonly requestBody?: Body
  readonly responses: Record<string, Body>
}

interface Document {
  readonly paths: Record<string, Record<string, Operation>>
  readonly components?: { readonly schemas?: Record<string, Schema> }
}

export async function openapiNames(api: string, origin: string): Promise<Names> {
  const document = (await (await fetch(`${origin}/openapi.json`)).json()) as Document

  function keysOf(schema: Schema | boolean | undefined, path: string): string[] {
    if (typeof schema !== "object") return []
    const { $ref, properties = {}, anyOf = [], oneOf = [], allOf = [], "x-also-accepted": others = [] } = schema
    if ($ref !== undefined) return keysOf(document.components?.schemas?.[$ref.split("/").at(-1)!], path)
    return [
      ...(schema.enum ?? []).map((value) => `${path}=${value}`),
      ...Object.entries(properties).flatMap(([key, value]) => [`${path}.${key}`, ...keysOf(value, `${path}.${key}`)]),
      ...[schema.items, schema.additionalProperties, ...anyOf, ...oneOf, ...allOf, ...others].flatMap((each) =>
        keysOf(each, path),
      ),
    ]
  }
  const bodyNames = (body: Body | undefined): string[] =>
    Object.entries(body?.content ?? {}).flatMap(([type, { schema }]) => [type, ...keysOf(schema, "")])

  const names = new Names()
  for (const [path, methods] of Object.entries(document.paths))
    for (const [method, { parameters = [], requestBody, responses }] of Object.entries(methods)) {
      const route = `${api} ${method.toUpperCase()} ${path}`
      for (const { name, in: place, schema } of parameters)
        if (place !== "path") names.add(`${route} ${place}`, [name, ...keysOf(schema, name)])
      names.add(`${route} body`, bodyNames(requestBody))
      for (const [status, body] of Object.entries(responses))
        if (status.startsWith("2")) names.add(route, [status, ...bodyNames(body)])
        else names.add(`${api} errors`, bodyNames(body))
    }
  return names
}
