// Prints the Start screen's programs by their IDs, for the endpoint that the first argument gives as JSON.
import type { Endpoint } from "../../ui/src/lib/endpoint";
import { snippets } from "../../ui/src/start/snippets";

const endpoint = JSON.parse(process.argv[2] ?? "") as Endpoint;
console.log(JSON.stringify(Object.fromEntries(snippets(endpoint).map(({ id, code }) => [id, code]))));
