/** Says what a curl command needs, if the server of the console has no HTTP API. */
import { useAccess } from "../../kit/access.js"
import { useOttla } from "../../kit/command.js"

export function GatewayHint() {
  const gateway = useOttla()(["gateway"])
  if (useAccess().hasHttpApi) return null
  return (
    <span class="muted">
      curl needs the HTTP API. Start it with <code>{gateway}</code>.
    </span>
  )
}
