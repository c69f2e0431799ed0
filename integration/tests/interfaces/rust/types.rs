//! Types as text, without what may change freely: module paths, lifetimes and the names of
//! parameters.

use syn::{
    FnArg, GenericArgument, Path, PathArguments, ReturnType, Signature, Type, TypeParamBound,
};

pub fn type_text(kind: &Type) -> String {
    match kind {
        Type::Path(kind) => path_text(&kind.path),
        Type::Reference(kind) if kind.mutability.is_some() => {
            format!("&mut {}", type_text(&kind.elem))
        }
        Type::Reference(kind) => format!("&{}", type_text(&kind.elem)),
        Type::Slice(kind) => format!("[{}]", type_text(&kind.elem)),
        Type::Array(kind) => format!("[{}; _]", type_text(&kind.elem)),
        Type::Paren(kind) => type_text(&kind.elem),
        Type::Tuple(kind) => call(&kind.elems, &ReturnType::Default),
        Type::BareFn(kind) => {
            format!("fn{}", call(kind.inputs.iter().map(|input| &input.ty), &kind.output))
        }
        Type::ImplTrait(kind) => format!("impl {}", traits(&kind.bounds)),
        Type::TraitObject(kind) => format!("dyn {}", traits(&kind.bounds)),
        _ => "_".into(),
    }
}

pub fn path_text(path: &Path) -> String {
    let last = path.segments.last().expect("a name");
    let argument = |argument: &GenericArgument| match argument {
        GenericArgument::Type(kind) => Some(type_text(kind)),
        GenericArgument::AssocType(bound) => {
            Some(format!("{} = {}", bound.ident, type_text(&bound.ty)))
        }
        _ => None,
    };
    let arguments = match &last.arguments {
        PathArguments::None => String::new(),
        PathArguments::Parenthesized(list) => call(&list.inputs, &list.output),
        PathArguments::AngleBracketed(list) => {
            format!("<{}>", list.args.iter().filter_map(argument).collect::<Vec<_>>().join(", "))
        }
    };
    format!("{}{}", last.ident, arguments.trim_end_matches("<>"))
}

pub fn signature_text(signature: &Signature) -> String {
    let inputs = signature.inputs.iter().map(|input| match input {
        FnArg::Receiver(receiver) => &*receiver.ty,
        FnArg::Typed(parameter) => &*parameter.ty,
    });
    let keyword = if signature.asyncness.is_some() { "async fn" } else { "fn" };
    format!("{keyword}{}", call(inputs, &signature.output))
}

fn call<'a>(inputs: impl IntoIterator<Item = &'a Type>, output: &ReturnType) -> String {
    let inputs = inputs.into_iter().map(type_text).collect::<Vec<_>>().join(", ");
    match output {
        ReturnType::Default => format!("({inputs})"),
        ReturnType::Type(_, kind) => format!("({inputs}) -> {}", type_text(kind)),
    }
}

fn traits<'a>(bounds: impl IntoIterator<Item = &'a TypeParamBound>) -> String {
    let name = |bound: &TypeParamBound| match bound {
        TypeParamBound::Trait(bound) => Some(path_text(&bound.path)),
        _ => None,
    };
    bounds.into_iter().filter_map(name).collect::<Vec<_>>().join(" + ")
}
