/** The principal of a forwarded request in an Envelope. Its version precedes it as an int16. */
import { bool, string } from "../field.js"
import { message } from "../message.js"

export const defaultPrincipalData = message({
  name: "DefaultPrincipalData",
  versions: "0",
  flexible: "0+",
  fields: { type: string(), name: string(), tokenAuthenticated: bool() },
})
