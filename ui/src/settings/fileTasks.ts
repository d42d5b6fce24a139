// The settings that need a file: their wording, their file dialogs and their requests.
import type { SettingChange } from '../bindings/SettingChange';
import type { Shell } from '../platform';

export type FileTask = 'backUp' | 'restore' | 'import' | 'open';

interface FileTaskSpec {
  title: string;
  verb: string;
  /** The label of the path field. */
  label: string;
  description: string;
  /** Whether the task replaces the database, which disconnects clients. */
  restarts: boolean;
  change: (path: string, dataId: string) => SettingChange;
}

export const FILE_TASKS: Record<FileTask, FileTaskSpec> = {
  backUp: {
    title: 'Back up the database',
    verb: 'Back up',
    label: 'Backup file',
    description: 'Saves all jobs, keys and schedules to a new file. The broker keeps running during the backup.',
    restarts: false,
    change: (path) => ({ setting: 'backUp', path }),
  },
  restore: {
    title: 'Restore a backup',
    verb: 'Restore',
    label: 'Backup file',
    description:
      'Replaces the database with a copy of the backup. The current database is kept, and its location is shown afterward.',
    restarts: true,
    change: (path, dataId) => ({ setting: 'restore', path, dataId }),
  },
  import: {
    title: 'Import from bunqueue',
    verb: 'Import',
    label: 'bunqueue database',
    description:
      "Copies the database's jobs, keys, schedules and settings to this broker. Jobs that were imported earlier are skipped. " +
      'Stop bunqueue first. Its database is not changed.',
    restarts: false,
    change: (path, dataId) => ({ setting: 'import', path, dataId }),
  },
  open: {
    title: 'Open another database',
    verb: 'Open database',
    label: 'Database file or data folder',
    description:
      'Switches the broker to this database. If the file does not exist, it is created. ' +
      'If the file is not an Onceover database, it is left unchanged.',
    restarts: true,
    change: (path) => ({ setting: 'data', data: { kind: 'file', path } }),
  },
};

const DATABASES = { name: 'Databases', extensions: ['db', 'sqlite', 'sqlite3'] };

/** Returns a file name such as `onceover-2026-12-24-090530.db`, in local time. */
export function backupName(at: Date): string {
  const digits = (...parts: number[]): string[] => parts.map((part) => String(part).padStart(2, '0'));
  const day = digits(at.getFullYear(), at.getMonth() + 1, at.getDate()).join('-');
  return `onceover-${day}-${digits(at.getHours(), at.getMinutes(), at.getSeconds()).join('')}.db`;
}

/** Shows the system's file dialog for a task. Resolves to null if the user cancels. */
export async function choosePath(shell: Shell, task: FileTask, start: string): Promise<string | null> {
  const options = { title: FILE_TASKS[task].title, filter: DATABASES, ...(start !== '' && { start }) };
  const reply = await shell.ask(
    task === 'backUp'
      ? { type: 'chooseSavePath', name: backupName(new Date()), ...options }
      : { type: 'chooseFile', ...options },
  );
  return reply.path ?? null;
}

/** Removes the white space and quotation marks that file managers add to a copied path. */
export const unquoted = (path: string): string => path.trim().replace(/^(["'])(.*)\1$/, '$2');
