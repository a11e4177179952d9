/** Restricts the routes and the schema registry of a caller to the requests that change nothing. */
import type { Admission } from "../../../core/http/gate.js"
import { Problem } from "../../../core/http/problem.js"
import type { Route } from "../../../core/http/route.js"
import { onlyReads } from "../../registry/mount.js"
import { sqlRoutes } from "../sql/sql-routes.js"
import type { Caller } from "./caller.js"

type View = Pick<Admission, "routes" | "mount">

const views = new WeakMap<Caller, View>()

async function refuse(): Promise<never> {
  throw new Problem({
    status: 403,
    slug: "read-only",
    title: "The request is refused",
    detail: "the password of a read-only console allows no changes",
    remedy: "send the request to a server without ottla.console.read.only, such as `ottla gateway` or `ottla registry`",
    kafka: "CLUSTER_AUTHORIZATION_FAILED",
  })
}

/** A poll is a GET too, but it takes records from the other consumers of its group. */
const isReading = ({ method, path }: Route): boolean => method === "GET" && !path.startsWith("/consumers/")

function newView({ routes, sql, services: { registry } }: Caller): View {
  const readingSql = sqlRoutes(sql, true)
  return {
    routes: routes.map((route) =>
      isReading(route)
        ? route
        : (readingSql.find(({ name }) => name === route.name) ?? { ...route, run: refuse, plain: refuse }),
    ),
    mount: {
      name: registry.name,
      owns: (path, header) => registry.owns(path, header),
      answer: (request) => (onlyReads(request) ? registry.answer(request) : refuse()),
      refusal: (problem) => registry.refusal(problem),
    },
  }
}

export function readOnlyView(caller: Caller): View {
  if (!views.has(caller)) views.set(caller, newView(caller))
  return views.get(caller)!
}
