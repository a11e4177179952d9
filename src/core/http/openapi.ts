/** Generates the OpenAPI 3.1 document from the routes and their schemas. */
import { alsoAccepted, entriesOf, isOptional, type JsonSchema, jsonSchemaOf } from "./json-schema.js"
import { NamedSchemas, typeName } from "./named-schemas.js"
import { problemSchema } from "./problem.js"
import type { Answer, Route } from "./route.js"

const problemType = "application/problem+json"

const securitySchemes = {
  basic: { type: "http", scheme: "basic", description: "A SCRAM or PLAIN user of the cluster, or a delegation token" },
  bearer: { type: "http", scheme: "bearer", description: "A token that the cluster accepts with OAUTHBEARER" },
}

const securityProblems = ({ problems }: Route): Record<number, string> => ({
  401: "the credentials are missing or not accepted",
  403: ["the ACLs do not allow it", problems?.[403] ?? []].flat().join(", or "),
})

export function openApiDocument(
  routes: readonly Route[],
  version: string,
  hasSecurity = false,
  about = {},
): JsonSchema {
  const named = new NamedSchemas()
  const paths: Record<string, Record<string, JsonSchema>> = {}
  for (const each of routes)
    (paths[each.path] ??= {})[each.method.toLowerCase()] = operation(each, named, hasSecurity && each.isOpen !== true)
  return {
    openapi: "3.1.0",
    info: {
      title: "Ottla HTTP API",
      version,
      description:
        "Produce and consume records of Kafka topics by HTTP. Every path also works with the prefix /v1. Offsets and timestamps (milliseconds since 1970) are JSON numbers below 2^53. Errors are application/problem+json (RFC 9457) with `field` (the part of the request), `remedy` (what to do), `stored` (for requests that store records: no, maybe or yes) and `kafka_error`. Every request gets status 403 if its host name or the origin of its page is not allowed; `remedy` names the value for ottla.http.allowed.hosts or ottla.http.allowed.origins. Allowed origins get CORS headers.",
      ...about,
    },
    servers: [{ url: "/v1" }, { url: "/" }, { url: ".", description: "Behind a proxy with a path prefix" }],
    paths,
    components: { schemas: named.all, ...(hasSecurity && { securitySchemes }) },
  }
}

function operation(each: Route, named: NamedSchemas, needsLogin: boolean): JsonSchema {
  const name = typeName(each.name)
  const problem = named.refer(jsonSchemaOf(problemSchema), "Problem")
  return {
    operationId: each.name,
    tags: [each.tag],
    summary: each.summary,
    ...(needsLogin && { security: [{ basic: [] }, { bearer: [] }] }),
    ...(each.description !== undefined && { description: each.description }),
    parameters: [...parametersIn("path", each), ...parametersIn("query", each), ...parametersIn("header", each)],
    ...(each.body !== undefined && {
      requestBody: {
        required: each.isBodyOptional !== true,
        content: {
          "application/json": { schema: named.refer(jsonSchemaOf(each.body), `${name}Body`) },
          ...Object.fromEntries(
            Object.entries(each.otherBodies ?? {}).map(([type, { description }]) => [
              type,
              { schema: { type: "string", description } },
            ]),
          ),
        },
      },
    }),
    responses: {
      ...Object.fromEntries(
        Object.entries(each.answers).map(([status, answer]) => [status, response(answer, named, name)]),
      ),
      ...Object.fromEntries(
        Object.entries({ ...commonProblems(each), ...each.problems, ...(needsLogin && securityProblems(each)) }).map(
          ([status, description]) => [status, { description, content: { [problemType]: { schema: problem } } }],
        ),
      ),
    },
  }
}

/** Problems that can occur before the handler runs. */
function commonProblems({ params, query, body }: Route): Record<number, string> {
  return {
    ...((params !== undefined || query !== undefined || body !== undefined) && {
      400: "the path, a parameter or the body is invalid: `field` names it",
    }),
    ...(body !== undefined && { 413: "the body is too large", 415: "the content type is not supported" }),
    429: "too many requests; Retry-After has the time to wait",
  }
}

/** A generated client has one type for the results of an operation, so all its statuses must have the same schema. */
function response(
  { description, schema, contentTypes = ["application/json"] }: Answer,
  named: NamedSchemas,
  name: string,
): JsonSchema {
  if (schema === undefined) return { description }
  const found = named.refer(jsonSchemaOf(schema), `${name}Result`)
  const content = Object.fromEntries(contentTypes.map((type) => [type, { schema: found }]))
  return { description, content }
}

function parametersIn(place: "path" | "query" | "header", each: Route): JsonSchema[] {
  const schema = place === "path" ? each.params : each.query
  const entries = place === "header" ? (each.headers ?? {}) : schema === undefined ? {} : entriesOf(schema)
  return Object.entries(entries).map(([name, entry]) => {
    const { description, anyOf, ...rest } = jsonSchemaOf(entry)
    return {
      name,
      in: place,
      required: place === "path" || (place === "query" && !isOptionalEntry(entry)),
      ...(description !== undefined && { description }),
      // Generated clients cannot write a union into a URL.
      schema: anyOf === undefined ? rest : textOfAny(anyOf as JsonSchema[]),
    }
  })
}

/** A text that is one of these words or whole numbers. */
const textOfAny = (forms: readonly JsonSchema[]): JsonSchema => ({
  type: "string",
  pattern: `^(${forms.flatMap((form) => (form.enum as string[] | undefined) ?? "-?[0-9]+").join("|")})$`,
  [alsoAccepted]: forms,
})

const isOptionalEntry = (entry: Parameters<typeof isOptional>[0]): boolean => {
  const first = (entry as unknown as { pipe?: readonly (typeof entry)[] }).pipe?.[0]
  return isOptional(first ?? entry)
}
