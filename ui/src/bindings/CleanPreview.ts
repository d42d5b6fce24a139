export type CleanPreview = never;
