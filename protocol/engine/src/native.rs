//! Native code that an earlier run of this program has compiled.

use minidlt_core::types::Hash;
use wasmtime::{Engine, Module};

/// A store of native code, by [`super::Compiled::code`]. It must return only what
/// [`super::Compiled::serialize`] gave, to the last byte, because the code is run without further
/// checks.
pub trait CompiledBefore: Send + Sync {
    /// `None` if there is none, or if it is damaged.
    fn read(&self, code: &Hash) -> Option<Vec<u8>>;
    /// Removes code that cannot be used, so that it can be written again.
    fn remove(&self, code: &Hash);
}

/// Finds the native code of a module. `None` if there is none that this engine can use.
pub fn find(before: &dyn CompiledBefore, code: &Hash, engine: &Engine) -> Option<Module> {
    let found = before.read(code).and_then(|native| load(engine, &native));
    if found.is_none() {
        before.remove(code);
    }
    found
}

/// Loads native code. `None` if it is for another version of the engine or another kind of machine:
/// the engine checks that.
#[expect(unsafe_code, reason = "the engine has no other way to read back what it compiled")]
fn load(engine: &Engine, native: &[u8]) -> Option<Module> {
    // SAFETY: these are the bytes that `Module::serialize` gave, as `CompiledBefore` promises.
    unsafe { Module::deserialize(engine, native) }.ok()
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;
    use crate::Effort;

    struct OneModule(Mutex<Option<Vec<u8>>>);

    impl CompiledBefore for OneModule {
        fn read(&self, _: &Hash) -> Option<Vec<u8>> {
            self.0.lock().unwrap().clone()
        }

        fn remove(&self, _: &Hash) {
            *self.0.lock().unwrap() = None;
        }
    }

    #[test]
    fn native_code_for_another_kind_of_engine_is_removed() {
        let module =
            wat::parse_str(r#"(module (memory (export "memory") 1) (func (export "f")))"#).unwrap();
        let compiled = crate::Engine::new(Effort::None).check(Hash::ZERO, &module).unwrap();
        let stored = OneModule(Mutex::new(compiled.serialize().unwrap()));
        assert!(find(&stored, compiled.code(), &Engine::default()).is_none());
        assert!(stored.0.lock().unwrap().is_none());
    }
}
