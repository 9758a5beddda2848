//! Generates `Default`, `Wire`, `Describe` and, for a top-level message, `Message` for an annotated struct.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput, Error, Fields, Ident, Type};

use crate::attributes::{Attributes, Versions};

struct Field<'a> {
    name: &'a Ident,
    kind: &'a Type,
    attributes: Attributes,
    versions: Versions,
    /// Versions of the enclosing struct.
    all: Versions,
    /// Whether the enclosing struct is `#[kafka(inline)]`.
    inline: bool,
}

pub(crate) fn expand(input: &DeriveInput) -> syn::Result<TokenStream> {
    let name = &input.ident;
    let attributes = Attributes::parse(&input.attrs)?;
    let all = attributes.versions.unwrap_or(Versions::ALL);
    let all = Versions { first: attributes.legacy.unwrap_or(all).first, ..all };
    let fields = fields(input, all, attributes.inline)?;
    let defaults = fields.iter().map(|field| {
        let (name, default) = (field.name, field.default());
        quote!(#name: #default)
    });
    let encode = fields.iter().flat_map(|field| [field.encode(), field.encode_removed()]);
    let decode = fields.iter().flat_map(|field| [field.decode(), field.decode_removed()]);
    let keep_removed = fields
        .iter()
        .any(|field| field.attributes.followed_by.is_some())
        .then(|| quote!(let unknown_tags = removed.unwrap_or(unknown_tags);));
    let names = fields.iter().map(|field| field.name);
    let error_codes = fields.iter().map(Field::visit_error_codes);
    let visit_errors = visit_errors(&fields);
    let Tags { encode: encode_tags, decode: decode_tags } = tags(&fields);
    let described = fields.iter().map(Field::describe);
    let message = message(name, &attributes);
    Ok(quote! {
        impl ::core::default::Default for #name {
            fn default() -> Self { Self { #(#defaults,)* unknown_tags: ::core::default::Default::default() } }
        }
        impl crate::wire::Wire for #name {
            #[allow(clippy::too_many_lines)]
            fn encode(&self, out: &mut crate::wire::Encoder, context: crate::wire::Context) -> crate::wire::Result<()> {
                #(#encode)*
                #encode_tags
                Ok(())
            }
            #[allow(clippy::too_many_lines)]
            fn decode(input: &mut crate::wire::Decoder, context: crate::wire::Context) -> crate::wire::Result<Self> {
                #(#decode)*
                #decode_tags
                #keep_removed
                Ok(Self { #(#names,)* unknown_tags })
            }
            fn visit_error_codes(&self, seen: &mut impl FnMut(i16)) {
                let _ = &seen;
                #(#error_codes)*
            }
            #visit_errors
        }
        impl crate::schema::Describe for #name {
            // Only tests and tools read schemas. An inline function is compiled only where it is called.
            #[inline]
            fn fields() -> Vec<crate::schema::FieldSchema> { vec![#(#described),*] }
        }
        #message
    })
}

/// Generates `Wire::visit_errors`, unless the struct can have no error.
fn visit_errors(fields: &[Field<'_>]) -> TokenStream {
    let code = fields.iter().find(|field| field.is_error_code()).map(|field| field.name);
    let nested: Vec<_> =
        fields.iter().filter(|field| field.may_have_structs()).map(|field| field.name).collect();
    if code.is_none() && nested.is_empty() {
        return TokenStream::new();
    }
    let has_resource_type = fields.iter().any(|field| field.name == "resource_type");
    let names = fields.iter().map(|field| field.name_error(has_resource_type));
    let own = code.map(
        |code| quote!(if self.#code != 0 { seen(crate::wire::ResponseError { code: self.#code, ..error }); }),
    );
    quote! {
        // An inline function is compiled only where it is called, and most messages are not responses.
        #[inline]
        #[allow(unused_mut)]
        fn visit_errors<'a>(
            &'a self,
            outer: crate::wire::ResponseError<'a>,
            seen: &mut dyn FnMut(crate::wire::ResponseError<'a>),
        ) {
            let mut error = crate::wire::ResponseError { message: "", ..outer };
            #(#names)*
            #own
            #(crate::wire::Wire::visit_errors(&self.#nested, error, seen);)*
        }
    }
}

fn fields(input: &DeriveInput, all: Versions, inline: bool) -> syn::Result<Vec<Field<'_>>> {
    let Data::Struct(data) = &input.data else {
        return Err(Error::new_spanned(&input.ident, "Wire is for structs"));
    };
    let Fields::Named(named) = &data.fields else {
        return Err(Error::new_spanned(&input.ident, "Wire wants named fields"));
    };
    let mut fields = Vec::new();
    let mut unknown_tags = false;
    for field in &named.named {
        let Some(name) = &field.ident else { continue };
        if name == "unknown_tags" {
            unknown_tags = true;
            continue;
        }
        let attributes = Attributes::parse(&field.attrs)?;
        // A field that declares only tagged versions exists in exactly those, as in Kafka's generator.
        let versions = attributes.versions.or(attributes.tagged).unwrap_or(all);
        fields.push(Field { name, kind: &field.ty, attributes, versions, all, inline });
    }
    if unknown_tags {
        Ok(fields)
    } else {
        Err(Error::new_spanned(&input.ident, "needs `unknown_tags: UnknownTags`"))
    }
}

fn message(name: &Ident, attributes: &Attributes) -> TokenStream {
    let Some(Versions { first, last }) = attributes.versions else { return TokenStream::new() };
    let legacy = attributes.legacy.map_or(first, |versions| versions.first);
    let api_key = attributes.api_key.unwrap_or(-1);
    let flexible = attributes.flexible.map_or(i16::MAX, |versions| versions.first);
    quote! {
        impl crate::wire::Message for #name {
            const NAME: &'static str = stringify!(#name);
            const API_KEY: i16 = #api_key;
            const VERSION_MIN: i16 = #first;
            const LEGACY_VERSION_MIN: i16 = #legacy;
            const VERSION_MAX: i16 = #last;
            const FLEXIBLE_FROM: i16 = #flexible;
        }
    }
}

/// The statements for a struct's tagged fields. `decode` binds `unknown_tags`.
struct Tags {
    encode: TokenStream,
    decode: TokenStream,
}

fn tags(fields: &[Field<'_>]) -> Tags {
    let mut tagged: Vec<_> = fields.iter().filter_map(|field| Some((field.attributes.tag?, field))).collect();
    if tagged.is_empty() {
        return Tags {
            encode: quote!(crate::wire::shared::encode_unknown_tags(&self.unknown_tags, out, context);),
            decode: quote!(let unknown_tags = crate::wire::shared::decode_unknown_tags(input, context)?;),
        };
    }
    tagged.sort_by_key(|(tag, _)| *tag);
    let (mut count, mut write, mut read) = (Vec::new(), Vec::new(), Vec::new());
    for (tag, field) in tagged {
        let (name, default) = (field.name, field.default());
        let here = field.attributes.tagged.unwrap_or(field.versions).test(field.all);
        count.push(quote!(if #here && self.#name != #default { tags += 1; }));
        let (encode, decode) = if field.is_nullable_struct() {
            (quote!(encode_tagged_struct), quote!(decode_tagged_struct))
        } else {
            (quote!(Wire::encode), quote!(Wire::decode))
        };
        write.push(quote! {
            if #here && self.#name != #default {
                out.tag(#tag, &mut |out| crate::wire::#encode(&self.#name, out, context))?;
            }
        });
        read.push(quote!(#tag if #here => { #name = crate::wire::#decode(input, context)?; Ok(true) }));
    }
    Tags {
        encode: quote! {
            if context.flexible {
                let mut tags = self.unknown_tags.len();
                #(#count)*
                out.unsigned_varint(tags);
                #(#write)*
                self.unknown_tags.encode(out);
            }
        },
        decode: quote! {
            let mut unknown_tags = crate::wire::UnknownTags::default();
            if context.flexible {
                input.tags(&mut unknown_tags, &mut |tag, input| match tag { #(#read)* _ => Ok(false) })?;
            }
        },
    }
}

impl Field<'_> {
    fn kind_text(&self) -> String {
        let kind = self.kind;
        quote!(#kind).to_string().replace(' ', "")
    }

    fn is_nullable_struct(&self) -> bool {
        self.kind_text().starts_with("Option<Box<")
    }

    fn default(&self) -> TokenStream {
        match &self.attributes.default {
            Some(default) => quote!(#default),
            None => {
                let kind = self.kind;
                quote!(<#kind as ::core::default::Default>::default())
            }
        }
    }

    /// Returns an expression that is true in the versions where the field is encoded inline, not as a tag.
    fn in_place(&self) -> TokenStream {
        let here = self.versions.test(self.all);
        match (self.attributes.tag, self.attributes.tagged) {
            (Some(_), Some(tagged)) if tagged.covers(self.versions) => quote!(false),
            (Some(_), Some(tagged)) => {
                let tagged = tagged.test(self.all);
                quote!((#here) && !(#tagged))
            }
            _ => here,
        }
    }

    fn context(&self) -> TokenStream {
        match self.attributes.flexible {
            Some(Versions::NONE) => quote!(crate::wire::Context { flexible: false, ..context }),
            _ => quote!(context),
        }
    }

    /// Returns the path whose `encode` and `decode` functions handle the field.
    fn codec(&self) -> TokenStream {
        if self.inline { quote!(crate::wire::Wire) } else { quote!(crate::wire::shared) }
    }

    fn encode(&self) -> TokenStream {
        let (name, here, context) = (self.name, self.in_place(), self.context());
        let codec = self.codec();
        let write = quote!(#codec::encode(&self.#name, out, #context)?;);
        let write =
            if name == "throttle_time_ms" { quote!(out.begin_throttle_time(); #write) } else { write };
        let write = match self.attributes.nullable {
            Some(nullable) if !nullable.covers(self.versions) => {
                let may = nullable.test(self.all);
                quote! {
                    if #may { #write } else {
                        crate::wire::NotNull::encode_not_null(&self.#name, out, #context)?;
                    }
                }
            }
            _ => write,
        };
        match here.to_string().as_str() {
            "true" => return write,
            "false" => return TokenStream::new(),
            _ => {}
        }
        if self.attributes.ignorable || self.attributes.tag.is_some() {
            return quote!(if #here { #write });
        }
        let default = self.default();
        let text = name.to_string();
        quote! {
            if #here { #write } else if self.#name != #default {
                return Err(crate::wire::Error::NotInVersion { field: #text, version: context.version });
            }
        }
    }

    fn decode(&self) -> TokenStream {
        let (name, here, default, context) = (self.name, self.in_place(), self.default(), self.context());
        let codec = self.codec();
        let read = match self.attributes.nullable {
            Some(nullable) if !nullable.covers(self.versions) => {
                let may = nullable.test(self.all);
                quote! {
                    if #may { #codec::decode(input, #context)? } else {
                        crate::wire::NotNull::decode_not_null(input, #context)?
                    }
                }
            }
            _ => quote!(#codec::decode(input, #context)?),
        };
        let mutable = if self.attributes.tag.is_some() { quote!(mut) } else { TokenStream::new() };
        match here.to_string().as_str() {
            "true" => quote!(let #mutable #name = #read;),
            "false" => quote!(let #mutable #name = #default;),
            _ => quote!(let #mutable #name = if #here { #read } else { #default };),
        }
    }

    /// Encodes the removed field that follows this one, if any.
    fn encode_removed(&self) -> TokenStream {
        let Some(field) = &self.attributes.followed_by else { return TokenStream::new() };
        quote!(#field.encode(&self.unknown_tags, out, context)?;)
    }

    /// Decodes the removed field that follows this one, if any, and binds `removed`.
    fn decode_removed(&self) -> TokenStream {
        let Some(field) = &self.attributes.followed_by else { return TokenStream::new() };
        quote!(let removed = #field.decode(input, context)?;)
    }

    fn is_error_code(&self) -> bool {
        self.name == "error_code" || self.name == "partition_error_code"
    }

    fn may_have_structs(&self) -> bool {
        let kind = self.kind_text();
        let innermost = kind.trim_end_matches('>').rsplit('<').next().unwrap_or_default();
        innermost.starts_with(char::is_uppercase) && !["Str", "Bytes", "Uuid", "Records"].contains(&innermost)
    }

    /// Copies the field into the variable `error`, if it is the error's message or names its resource.
    fn name_error(&self, has_resource_type: bool) -> TokenStream {
        let name = self.name;
        let text = match &*self.kind_text() {
            "Uuid" if name == "topic_id" => return quote!(error.topic_id = Some(self.#name);),
            "Str" => quote!(&self.#name),
            "Option<Str>" => quote!(self.#name.as_deref().unwrap_or_default()),
            _ => return TokenStream::new(),
        };
        match &*name.to_string() {
            "error_message" => quote!(error.message = #text;),
            "name" | "topic" | "topic_name" => quote!(error.topic = #text;),
            // Type 2 is a topic, for configurations and ACLs alike.
            "resource_name" if has_resource_type => {
                quote!(if self.resource_type == 2 { error.topic = #text; })
            }
            "group_id" => quote!(error.group_id = #text;),
            "transactional_id" => quote!(error.transactional_id = #text;),
            _ => TokenStream::new(),
        }
    }

    fn visit_error_codes(&self) -> TokenStream {
        let name = self.name;
        if self.is_error_code() {
            quote!(seen(self.#name);)
        } else {
            quote!(crate::wire::Wire::visit_error_codes(&self.#name, seen);)
        }
    }

    fn describe(&self) -> TokenStream {
        let range = |versions: Option<Versions>| match versions {
            Some(Versions { first, last }) => quote!(Some((#first, #last))),
            None => quote!(None),
        };
        let (name, kind) = (self.name.to_string(), self.kind);
        let kind_text = self.kind_text();
        let versions = range(Some(self.versions));
        let nullable = range(self.attributes.nullable);
        let tagged = range(self.attributes.tagged);
        let tag = match self.attributes.tag {
            Some(tag) => quote!(Some(#tag)),
            None => quote!(None),
        };
        let default = match &self.attributes.default {
            Some(default) => {
                let text = quote!(#default).to_string().replace(' ', "");
                quote!(Some(#text))
            }
            None => quote!(None),
        };
        let (ignorable, flexible) =
            (self.attributes.ignorable, self.attributes.flexible == Some(Versions::NONE));
        quote! {
            crate::schema::FieldSchema {
                name: #name, kind: #kind_text, versions: #versions, nullable: #nullable, tagged: #tagged, tag: #tag,
                default: #default, ignorable: #ignorable, never_flexible: #flexible,
                nested: <#kind as crate::schema::Nested>::nested(),
            }
        }
    }
}
