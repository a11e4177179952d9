import { Page } from "../../kit/layout.js"

export function SchemasPage() {
  return <Page title="Schemas" />
}
