//! Serves the UI to the window from the same embedded files as the web UI, so that the executable contains them only once.

use onceover_http::assets;
use onceover_ui_files::{paths, read};
use std::borrow::Cow;
use tauri::utils::assets::{AssetKey, AssetsIter, CspHash};
use tauri::{Assets, Runtime};

pub struct UiAssets;

impl<R: Runtime> Assets<R> for UiAssets {
    fn get(&self, key: &AssetKey) -> Option<Cow<'_, [u8]>> {
        assets::find(read, key.as_ref()).map(|asset| Cow::Borrowed(asset.content))
    }

    fn iter(&self) -> Box<AssetsIter<'_>> {
        Box::new(paths().filter_map(|path| Some((Cow::Borrowed(path), Cow::Borrowed(read(path)?)))))
    }

    /// Returns no hashes, because the UI has no inline scripts.
    fn csp_hashes(&self, _: &AssetKey) -> Box<dyn Iterator<Item = CspHash<'_>> + '_> {
        Box::new(std::iter::empty())
    }
}
