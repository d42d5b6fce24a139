export type ActivityRow = never;
