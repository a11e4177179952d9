/** The query of a route that changes something and has no parameters. Without it, the route would ignore them. */
import * as v from "valibot"

export const noParameters: v.GenericSchema<unknown, object> = v.strictObject({})
