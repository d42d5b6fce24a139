// The rows of the Clients screen's two tables, and the keys that name them in the route.
import type { ClientProcess } from '../bindings/ClientProcess';
import type { WorkerRow } from '../bindings/WorkerRow';

export interface TableProps {
  processes: ClientProcess[];
  /** False until the first response. */
  ready: boolean;
  /** The key of the row whose drawer is open. */
  open: string;
  onopen: (key: string, isStep: boolean) => void;
}

export interface ClientWorker extends WorkerRow {
  /** The client's key, a slash, and the worker's index. */
  key: string;
  client: string;
}

/** A process keeps its key while its connections change. A client with an unknown process is named by its connection. */
export const clientKey = (client: ClientProcess): string =>
  client.pid === null ? `conn-${client.connections[0]}` : `pid-${client.pid}`;

/** Updates a row's key from before the broker found the client's process, which can take seconds on a busy computer. */
export function currentKey(processes: ClientProcess[], key: string): string {
  return key.replace(/^conn-(\d+)/, (earlier: string, connection: string) => {
    const client = processes.find((process) => process.connections.includes(Number(connection)));
    return client ? clientKey(client) : earlier;
  });
}

export const workersOf = (processes: ClientProcess[]): ClientWorker[] =>
  processes.flatMap((client) =>
    client.workers.map((worker, index) => ({ ...worker, key: `${clientKey(client)}/${index}`, client: client.label })),
  );
