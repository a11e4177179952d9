/** Starts the web app of the console. */
import "./style.css"
import { render } from "preact"
import { App } from "./app.js"

render(<App />, document.body)
